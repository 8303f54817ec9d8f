namespace Milena.Client;

/// <summary>Where a sent record was written.</summary>
/// <param name="Offset">-1 where the broker did not say: with acks=0, and when it had the record already.</param>
public readonly record struct RecordPosition(string Topic, int Partition, long Offset);
