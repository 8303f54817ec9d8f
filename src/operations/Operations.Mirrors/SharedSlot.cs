using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors;

/// <summary>Finds a source that takes its ids from the same range (slot) as this cluster.</summary>
/// <remarks>Slots are permanent, so the note is no warning: its alert could never end.</remarks>
internal static class SharedSlot
{
    public static async Task<MirrorNote[]> DescribeAsync(MirrorContext context, CancellationToken cancellation)
    {
        try
        {
            var source = await context.Source.Admin.FindIdentitySlotAsync(cancellation);
            return Describe(source, await context.Own.Admin.FindIdentitySlotAsync(cancellation));
        }
        catch (ClientException e) when (e.Code == ErrorCode.ClusterAuthorizationFailed)
        {
            // A mirror of topics and schemas needs no permission on the source's cluster.
            return [];
        }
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
