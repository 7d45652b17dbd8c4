# Scripted replies, not those of a model. Each task has a right reply and a wrong one, and the seed picks one.
- prompt: def clamp
  turns:
    - - |
        ```python
        def clamp(x: int, low: int, high: int) -> int:
            return max(low, min(high, x))
        ```
      - |
        ```python
        def clamp(x: int, low: int, high: int) -> int:
            return min(high, x)
        ```
- prompt: Count the vowels
  turns:
    - - |
        ```python
        def count_vowels(word):
            return sum(c in "aeiou" for c in word.lower())
        ```
      - |
        ```python
        def count_vowels(word):
            return sum(c in "aeiou" for c in word)
        ```
- prompt: Print their sum
  turns:
    - - |
        ```python
        input()
        print(sum(map(int, input().split())))
        ```
      - |
        ```python
        print(sum(map(int, input().split())))
        ```
- prompt: even entries
  turns:
    - - |
        ```python
        def evens(numbers):
            return [n for n in numbers if n % 2 == 0]
        ```
      - |
        ```python
        def evens(numbers):
            return numbers[::2]
        ```
