import sys

from openai import OpenAI

client = OpenAI()  # it finds OPENAI_BASE_URL and OPENAI_API_KEY
rules = "Reach the target with the numbers, each at most once. Reply with one expression."
messages = [{"role": "system", "content": rules}, {"role": "user", "content": sys.stdin.read()}]
reply = client.chat.completions.create(model="any", messages=messages)
print(reply.choices[0].message.content)
