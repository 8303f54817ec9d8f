namespace Milena.Storage;

// The arrival of records, from which retention counts. See Segment.ArrivalMs.
public sealed partial class Log
{
    /// <summary>
    /// As <see cref="AppendAsFollower"/>, for batches that keep their arrival. Otherwise each new replica would begin
    /// their retention again.
    /// </summary>
    /// <param name="leaderEpoch"><inheritdoc cref="AppendAsFollower" path="/param[@name='leaderEpoch']"/></param>
    /// <param name="age">The <see cref="LogSlice.Age"/> of the batches, or less.</param>
    public AppendResult AppendCopy(ReadOnlySpan<byte> batches, int leaderEpoch, TimeSpan age)
    {
        if (age <= TimeSpan.Zero)
        {
            return AppendAsFollower(batches, leaderEpoch);
        }

        var formerActive = Segments.Active;
        var formerArrivalMs = formerActive.Size > 0 ? formerActive.ArrivalMs : long.MinValue;
        var result = AppendAsFollower(batches, leaderEpoch);

        // The segment's earlier records keep their arrival.
        var arrivalMs = Math.Max(formerArrivalMs, Environment.NowMs - (long)age.TotalMilliseconds);
        Segments.Change(() =>
        {
            // A segment that was sealed meanwhile may have been compacted into an earlier one, which stays as it is.
            foreach (var segment in Segments.All.Where(segment => segment.BaseOffset >= formerActive.BaseOffset))
            {
                segment.SetArrival(arrivalMs);
            }
        });
        return result;
    }

    /// <summary>A time by which all records below an offset had reached the partition.</summary>
    public long FindLastArrivalMs(long endOffset) => Segments.All
        .TakeWhile(segment => segment.BaseOffset < endOffset)
        .Select(segment => segment.ArrivalMs)
        .DefaultIfEmpty()
        .Max();
}
