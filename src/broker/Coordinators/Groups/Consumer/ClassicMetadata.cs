using Milena.Coordinators.Groups.Classic;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>The JoinGroup data of a member that uses the classic protocol in a consumer group.</summary>
internal sealed record ClassicMetadata(int SessionTimeoutMs, IReadOnlyList<GroupProtocol> Protocols)
{
    public static ClassicMetadata FromRecord(ConsumerGroupMemberMetadataValue.ClassicMemberMetadataStruct recorded) =>
        new(
            recorded.SessionTimeoutMs,
            [
                .. recorded.SupportedProtocols.Select(
                    protocol => new GroupProtocol(protocol.Name, protocol.Metadata.ToArray())),
            ]);

    public ConsumerGroupMemberMetadataValue.ClassicMemberMetadataStruct ToRecord() => new()
    {
        SessionTimeoutMs = SessionTimeoutMs,
        SupportedProtocols = [.. Protocols.Select(protocol => new ConsumerGroupMemberMetadataValue.ClassicProtocol
        {
            Name = protocol.Name,
            Metadata = protocol.Metadata
        })],
    };

    public override string ToString()
    {
        var protocols = Protocols.Select(protocol => $"{protocol.Name}={Convert.ToHexString(protocol.Metadata.Span)}");
        return $"{SessionTimeoutMs} {string.Join(' ', protocols)}";
    }
}
