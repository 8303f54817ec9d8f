namespace Milena.Connectors.SqlServer;

/// <summary>Makes the records of the transaction that is being read.</summary>
internal sealed class OpenTransaction
{
    private readonly SqlServerSettings _settings;
    private readonly Envelope _envelope;
    private readonly long _timeUs;
    private Lsn? _sequence;

    /// <param name="zone">How far the server's clock is ahead of UTC.</param>
    public OpenTransaction(SqlServerSettings settings, Envelope envelope, Change first, TimeSpan zone)
    {
        _settings = settings;
        _envelope = envelope;
        Commit = first.Place.Commit;
        _timeUs = first.Committed is { } time
            ? (long)(time - zone).Count(TimeSpan.TicksPerMicrosecond)
            : Envelope.NowUs;
        Records = new TransactionRecords(settings, envelope, Commit.ToString(), _timeUs);
    }

    public Lsn Commit { get; }

    public TransactionRecords Records { get; }

    /// <inheritdoc cref="Position.Serial"/>
    public long Serial { get; private set; }

    /// <param name="offset">The source offset before this change.</param>
    /// <returns>The change's records, or an empty list if the operation is skipped.</returns>
    public IReadOnlyList<SourceRecord> Add(Change change, IReadOnlyDictionary<string, object?> offset)
    {
        if (change.Place.Sequence != _sequence)
        {
            Serial = 0;
        }

        // An update has two rows in the change table.
        Serial += change.Old is null ? 1 : 2;
        _sequence = change.Place.Sequence;
        var source = new Origin("false", _timeUs, Commit, _sequence, Serial)
            .ToSource(_envelope, _settings, change.Table);
        return change.Place.Operation switch
        {
            ChangePosition.Insert when !_settings.Skips("c") =>
                Records.Insert(change.Table, change.Values, source, offset),
            ChangePosition.Delete when !_settings.Skips("d") =>
                Records.Delete(change.Table, change.Values, source, offset),
            ChangePosition.AfterUpdate when !_settings.Skips("u") =>
                Records.Update(change.Table, change.Old, change.Old, change.Values, source, offset),
            _ => [],
        };
    }
}
