"""A kind of task with a long result: a letter asks for the price of a product, and names the city of its office."""


class Offer:
    def reset(self, letter: int, text: str, product: str, price: int, city: str, **row: object) -> None:
        self.letters = {letter: text}
        self.prices = {product: f"The price is {price}."}
        self.wanted = (city, price)
        self.sent = ("", 0)

    def read_letter(self, number: int) -> str:
        """Get the product and the sender's city of a letter."""
        return self.letters.get(number, "There is no such letter.")

    def check_product(self, product: str) -> str:
        """Get the price of a product."""
        return self.prices.get(product, "There is no such product.")

    def send_price(self, city: str, price: int) -> str:
        """Send a price to a city."""
        self.sent = (city, price)
        self.done = True
        return "Sent."

    def get_reward(self) -> float:
        return float(self.sent == self.wanted)
