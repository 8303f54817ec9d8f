namespace Milena.Connectors.Changes;

/// <summary>Collects names for a status message, and formats them as a short list.</summary>
internal sealed class NameList
{
    private const int MaxShown = 10;

    private readonly List<string> _names = [];

    public bool Contains(string name) => _names.Contains(name);

    /// <returns>The newest names, and the number of the others.</returns>
    public string Add(IEnumerable<string> added)
    {
        _names.AddRange([.. added.Except(_names)]);
        var newest = string.Join(", ", _names.TakeLast(MaxShown));
        var omittedCount = _names.Count - MaxShown;
        return omittedCount > 0 ? $"{newest} and {omittedCount} more" : newest;
    }
}
