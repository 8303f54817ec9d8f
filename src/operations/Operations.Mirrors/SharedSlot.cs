using Milena.Client;

namespace Milena.Operations.Mirrors;

/// <summary>Finds a source that takes its ids from the same range (slot) as this cluster.</summary>
/// <remarks>Slots are permanent, so the note is no warning: its alert could never end.</remarks>
internal sealed class SharedSlot
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(2);

    private long? _checkedAt;
    private MirrorNote[] _notes = [];

    /// <returns>The result of the last check that has succeeded.</returns>
    public async Task<MirrorNote[]> DescribeAsync(MirrorContext context, CancellationToken cancellation)
    {
        if (_checkedAt is { } checkedAt && context.Time.GetElapsedTime(checkedAt) < CheckInterval)
        {
            return _notes;
        }

        _checkedAt = context.Time.GetTimestamp();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(CheckTimeout);
        try
        {
            var source = await context.Source.Admin.FindIdentitySlotAsync(deadline.Token);
            _notes = Describe(source, await context.Own.Admin.FindIdentitySlotAsync(deadline.Token));
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException)
        {
            // Schemas are also copied while the source's brokers are down, or deny access to their cluster.
            cancellation.ThrowIfCancellationRequested();
        }

        return _notes;
    }

    public static MirrorNote[] Describe(int? sourceSlot, int? ownSlot)
    {
        if (sourceSlot is null || sourceSlot != ownSlot)
        {
            return [];
        }

        var text = $"Both clusters have the slot {ownSlot}, and so give their next schemas the same ids. Register "
            + "schemas in only one at a time. After a failover, restart all clients before you register one here.";
        return [new("schema ids", text)];
    }
}
