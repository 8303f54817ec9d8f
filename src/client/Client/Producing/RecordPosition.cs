namespace Milena.Client;

/// <summary>Where a sent record was written.</summary>
/// <param name="Offset">-1 if the broker did not report it: with acks=0, or for a deduplicated retry.</param>
public readonly record struct RecordPosition(string Topic, int Partition, long Offset);
