using Milena.Coordinators.Groups.Streams;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups.Streams;

/// <summary>
/// A member of the streams group "app", which reports its tasks as the Java client does. Task ids have the Kafka
/// Streams format: "0_1" is subtopology 0, partition 1.
/// </summary>
internal sealed class StreamThread(GroupHarness harness, string id, string? process = null)
{
    public const string Group = "app";

    private bool _mustReport;
    private int _endpointEpoch = -1;

    public string Id => id;

    public string Process => process ?? id;

    public int Epoch { get; private set; }

    public string[] Active { get; private set; } = [];

    public string[] Standby { get; private set; } = [];

    /// <summary>One subtopology that counts the topic "in" in a store.</summary>
    public StreamsGroupHeartbeatRequest.TopologyStruct Topology { get; init; } =
        new()
        {
            Subtopologies =
            [
                new() { SubtopologyId = "0", SourceTopics = ["in"], StateChangelogTopics = [new() { Name = "log" }] },
            ],
        };

    public ushort? Port { get; init; }

    public static StreamsStatus[] StatusOf(StreamsGroupHeartbeatResponse response) =>
        [.. response.Status!.Select(status => (StreamsStatus)status.StatusCode)];

    /// <summary>Joins, or sends the next heartbeat.</summary>
    /// <param name="isLost">Whether the response does not reach the member.</param>
    public StreamsGroupHeartbeatResponse SendHeartbeat(
        Action<StreamsGroupHeartbeatRequest>? change = null, bool isLost = false)
    {
        var request = Request();
        change?.Invoke(request);
        var response = harness.Send(request, 0).GetResponse<StreamsGroupHeartbeatResponse>();
        _mustReport = isLost || response.ActiveTasks is not null;
        if (isLost)
        {
            return response;
        }

        if (response.ErrorCode != ErrorCode.None || response.MemberEpoch < 0)
        {
            ResetMembership();
            return response;
        }

        Epoch = response.MemberEpoch;
        _endpointEpoch = response.EndpointInformationEpoch;
        if (response.ActiveTasks is not null)
        {
            Active = FormatTaskIds(response.ActiveTasks);
            Standby = FormatTaskIds(response.StandbyTasks!);
        }

        return response;
    }

    public void Leave() => Assert.Equal(ErrorCode.None, SendHeartbeat(request => request.MemberEpoch = -1).ErrorCode);

    /// <summary>Drops all tasks; the next heartbeat joins.</summary>
    public void ResetMembership()
    {
        Epoch = 0;
        Active = [];
        Standby = [];
    }

    public StreamsGroupHeartbeatRequest Request()
    {
        var request = new StreamsGroupHeartbeatRequest { GroupId = Group, MemberId = id, MemberEpoch = Epoch };
        request.EndpointInformationEpoch = _endpointEpoch;
        if (Epoch == 0)
        {
            request.Topology = Topology;
            request.ProcessId = Process;
            request.RebalanceTimeoutMs = 20_000;
            request.UserEndpoint = Port is { } port ? new() { Host = "host", Port = port } : null;
            request.ClientTags = [new() { Key = "zone", Value = "a" }];
        }

        if (Epoch == 0 || _mustReport)
        {
            request.ActiveTasks = ParseTaskIds(Active);
            request.StandbyTasks = ParseTaskIds(Standby);
            request.WarmupTasks = [];
        }

        return request;
    }

    private static string[] FormatTaskIds(List<StreamsGroupHeartbeatResponse.TaskIds> tasks) =>
        [.. tasks.SelectMany(ids => ids.Partitions.Select(partition => $"{ids.SubtopologyId}_{partition}"))];

    private static List<StreamsGroupHeartbeatRequest.TaskIds> ParseTaskIds(string[] tasks) =>
    [
        .. tasks.Select(task => task.Split('_')).Select(task => new StreamsGroupHeartbeatRequest.TaskIds
        {
            SubtopologyId = task[0],
            Partitions = [int.Parse(task[1], System.Globalization.CultureInfo.InvariantCulture)],
        }),
    ];
}
