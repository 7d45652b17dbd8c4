"""The texts of a fold."""

__all__ = ["DEFAULT_INSTRUCTION"]

DEFAULT_INSTRUCTION = (
    "You are in the middle of a task, and the record of your work has grown too long to keep. Below is that record. "
    "Write the notes that will stand in its place. Do not go on with the task and do not answer its question now: "
    "only report what the record shows.\n\n"
    "Later you will see nothing but these notes and will take every word of them as fact. So copy numbers, names and "
    "quotations letter by letter, with the place each was found, and leave out whatever the record does not say.\n\n"
    "{workspace}\n\n"
    "End with a reply that calls no tool: its text is the notes.{budget}{limit}"
)
"""The default `instruction` of `Summarize` without `in_place`. focus fills in the three placeholders."""
