// An agent of the Vercel AI SDK with its default provider. It reads the question and prints the answer.
import { readFileSync } from "node:fs";
import { openai } from "@ai-sdk/openai";
import { generateObject, generateText, stepCountIs, tool } from "ai";
import { z } from "zod";

const model = openai("gpt-4o");
const prompt = readFileSync(0, "utf8");
if (process.argv[2] === "vercel/object") {
  const schema = z.object({ pieces_in_stock: z.number() });
  console.log((await generateObject({ model, schema, prompt: `${prompt} The note says 4217.` })).object.pieces_in_stock);
} else {
  const stock = tool({ inputSchema: z.object({ item: z.string() }), execute: ({ item }) => (item === "bolts" ? 4217 : 0) });
  console.log((await generateText({ model, prompt, tools: { stock }, stopWhen: stepCountIs(4) })).text);
}
