namespace Milena.Sql.PullQueries;

/// <summary>Reads the keys that the conditions name through the topic's key index, if it has one.</summary>
internal sealed partial class SourceRows
{
    /// <summary>Null if the conditions name no keys that an index can find.</summary>
    private Lazy<IReadOnlyList<byte[]>?> _indexKeys = new(() => null);

    /// <returns>The line for EXPLAIN; null if the source is not read through a key index.</returns>
    public async Task<string?> ExplainLookupAsync(CancellationToken cancellation)
    {
        if (_indexKeys.Value is not { } keys
            || !await _run.Topics.HasKeyIndexAsync(_source.Topic, keys[0], cancellation))
        {
            return null;
        }

        var noun = keys.Count == 1 ? "key" : "keys";
        return $"Key index lookup on {ToDialectName(_source.Name)}: {keys.Count} {noun}";
    }

    /// <returns>Null if the source has to be read in another way.</returns>
    private async Task<IAsyncEnumerable<object?[]>?> LookUpAsync(CancellationToken cancellation)
    {
        if (_indexKeys.Value is not { } keys)
        {
            return null;
        }

        var pruner = CreatePruner();
        var records = await _run.Topics.LookUpAsync(_source, keys, pruner.ComputeRange(), cancellation);
        // A lookup sees only a few records of each block, so it cannot learn block summaries.
        return records is null ? null : ReadWithFormatsAsync(records, pruner, learner: null);
    }
}
