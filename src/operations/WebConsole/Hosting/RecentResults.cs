using System.Collections.Concurrent;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// The latest responses to queries that many pages make, so that a page can show something while its own query runs.
/// </summary>
internal sealed class RecentResults(TimeProvider time)
{
    /// <summary>
    /// Older responses are not used, because they would show an outdated cluster until the new response arrives.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, (long At, object Result)> _responses = new();

    /// <param name="query">One of the console's few fixed query names; never user input.</param>
    public void Keep(string query, object result) => _responses[query] = (time.GetTimestamp(), result);

    public bool TryFind<T>(string query, out T? result)
    {
        var isFound = _responses.TryGetValue(query, out var cached)
            && time.GetElapsedTime(cached.At) < MaxAge
            && cached.Result is T;
        result = isFound ? (T)cached.Result : default;
        return isFound;
    }
}
