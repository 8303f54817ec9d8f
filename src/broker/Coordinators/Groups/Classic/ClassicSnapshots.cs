using System.Globalization;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>The recorded state of a classic group, as text that can be compared.</summary>
internal static class ClassicSnapshots
{
    public static GroupSnapshot Of(ClassicGroup group) => new(
        group.Id,
        group.State,
        group.Generation,
        group.ProtocolType,
        group.ProtocolName,
        group.LeaderId,
        group.StateTimestampMs,
        string.Join(
            '\n',
            group.Members.OrderBy(member => member.Id, StringComparer.Ordinal)
                .Select(member => FormatMember(group, member))));

    private static string FormatMember(ClassicGroup group, ClassicMember member) => string.Create(
        CultureInfo.InvariantCulture,
        $"{member.Id} instance={member.InstanceId} client={member.ClientId}{member.ClientHost} "
        + $"timeouts={member.SessionTimeoutMs},{member.RebalanceTimeoutMs} "
        + $"subscription={Convert.ToHexString(member.MetadataFor(group.ProtocolName).Span)} "
        + $"assignment={Convert.ToHexString(member.Assignment.Span)}");
}
