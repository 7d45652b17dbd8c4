"""A help desk. Each public method but `reset` and `get_reward` is a tool, which its docstring describes."""


class Desk:
    def reset(self, ticket: int, server: str, email: str, code: str, text: str, **row: object) -> None:
        self.tickets = {ticket: text}
        self.servers = {server: f"The server has stopped with the error code {code}."}
        self.wanted = (email, code)
        self.sent = ("", "")

    def read_ticket(self, number: int) -> str:
        """Get the server and the reporter's email of a ticket."""
        return self.tickets.get(number, "There is no such ticket.")

    def check_server(self, server: str) -> str:
        """Get the error code of a server."""
        return self.servers.get(server, "There is no such server.")

    def send_code(self, email: str, code: str) -> str:
        """Send an error code to an email address."""
        self.sent = (email, code)
        self.done = True
        return "Sent."

    def get_reward(self) -> float:
        return float(self.sent == self.wanted)
