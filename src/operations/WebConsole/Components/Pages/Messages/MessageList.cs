using Milena.Operations.Records;

namespace Milena.WebConsole.Components.Pages.Messages;

/// <summary>The combined results of consecutive searches.</summary>
internal sealed class MessageList
{
    /// <summary>More records make the page slow in the browser, and a filter then helps more than another page.</summary>
    private const int MaxShown = 2000;

    public List<ShownRecord> Records { get; } = [];

    public RecordPage Last { get; private set; } = null!;

    public long Searched { get; private set; }

    public long Bytes { get; private set; }

    public IReadOnlyDictionary<int, long>? Next { get; private set; }

    public bool IsComplete => Last.End == SearchEnd.Complete || Records.Count >= MaxShown;

    public void Add(RecordPage page)
    {
        Records.AddRange(page.Records);
        (Last, Next) = (page, page.Next);
        Searched += page.Progress.Records;
        Bytes += page.Progress.Bytes;
    }
}
