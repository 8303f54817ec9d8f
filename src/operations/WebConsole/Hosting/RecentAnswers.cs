using System.Collections.Concurrent;

namespace Milena.WebConsole.Hosting;

/// <summary>The last answers to questions that many pages ask, so that a page has something to show while it asks itself.</summary>
internal sealed class RecentAnswers(TimeProvider time)
{
    /// <summary>An older answer would show a cluster as it was, for as long as the new one takes.</summary>
    private static readonly TimeSpan Age = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, (DateTimeOffset At, object Answer)> _answers = new();

    /// <param name="question">The name of one of the few questions of the console; never a user's text.</param>
    public void Keep(string question, object answer) => _answers[question] = (time.GetUtcNow(), answer);

    public bool TryFind<T>(string question, out T? answer)
    {
        var isFound = _answers.TryGetValue(question, out var kept) && time.GetUtcNow() - kept.At < Age && kept.Answer is T;
        answer = isFound ? (T)kept.Answer : default;
        return isFound;
    }
}
