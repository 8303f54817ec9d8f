namespace Milena.Connect.Api;

/// <summary>
/// The steps by which a source replaces all keys of a topic: see <see cref="SourceRecord.OfRefresh"/>.
/// </summary>
public enum RefreshStep
{
    /// <summary>The record is not part of a refresh.</summary>
    None,

    /// <summary>From here on, the source writes every key that it still has.</summary>
    Begin,

    /// <summary>The worker writes a tombstone for each key that has had no record since the last begin.</summary>
    End,
}
