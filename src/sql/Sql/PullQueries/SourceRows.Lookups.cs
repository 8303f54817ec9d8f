namespace Milena.Sql.PullQueries;

/// <summary>Reads the keys that the conditions name through the topic's key index, if it has one.</summary>
internal sealed partial class SourceRows
{
    /// <summary>Null if the conditions name no keys that an index can find.</summary>
    private Lazy<IReadOnlyList<byte[]>?> _indexKeys = new(() => null);

    /// <returns>The line for EXPLAIN; null if the source is not read through a key index.</returns>
    public async Task<string?> ExplainLookupAsync(CancellationToken cancellation) =>
        _indexKeys.Value is { } keys && await _run.Topics.HasKeyIndexAsync(_source.Topic, keys[0], cancellation)
            ? $"Key index lookup on {Shown(_source.Name)}: {keys.Count} {(keys.Count == 1 ? "key" : "keys")}"
            : null;

    /// <returns>Null if the source has to be read in another way.</returns>
    private async Task<IAsyncEnumerable<object?[]>?> LookUpAsync(CancellationToken cancellation)
    {
        if (_indexKeys.Value is not { } keys)
        {
            return null;
        }

        // The records of some keys say nothing about their blocks, so no summaries are learned.
        var pruning = Prune();
        return await _run.Topics.LookUpAsync(_source, keys, pruning.Range(), cancellation) is { } records ? ReadAsync(records, pruning, null) : null;
    }
}
