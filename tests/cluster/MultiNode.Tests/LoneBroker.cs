using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Broker;
using Milena.Coordinators.Runtime;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Node;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;

namespace Milena.MultiNode.Tests;

/// <summary>A broker that has metadata and nothing else: no logs, no controller, no coordinators.</summary>
internal sealed class LoneBroker : IDisposable
{
    private readonly ReplicaHost _replicas;

    /// <param name="records">Metadata records to apply in addition to those for the broker and its topics.</param>
    /// <param name="topics">The topics to create, with one partition each.</param>
    public LoneBroker(IAuthorizer authorizer, IEnumerable<IMessage> records, params string[] topics)
    {
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, ["start"]), []);
        var configs = new ConfigResolver(configuration.Kafka, 1);
        var metadata = new MetadataStore();
        metadata.Apply(
            [
                new RegisterBrokerRecord
                {
                    BrokerId = 1,
                    Fenced = false,
                    EndPoints = [new() { Name = "PLAINTEXT", Host = "localhost", Port = 9092 }]
                },
                .. topics.Select(topic => (Name: topic, Id: IdOf(topic))).SelectMany(topic => new IMessage[]
                {
                    new TopicRecord { Name = topic.Name, TopicId = topic.Id },
                    new PartitionRecord { TopicId = topic.Id, PartitionId = 0, Replicas = [1], Isr = [1], Leader = 1 },
                }),
                .. records,
            ],
            lastOffset: 1,
            epoch: 1,
            isSnapshot: false);
        var controller = new ControllerClient();
        _replicas = new ReplicaHost(
            1, new LogDirectories(), metadata, configs, new ClusterPartitionController(controller),
            new TcpLeaderConnector(1), TimeProvider.System,
            NullLogger.Instance);
        var broker = new BrokerContext(
            1, "cluster", configuration.Kafka, configs, metadata, controller, _replicas, TimeProvider.System,
            NullLoggerFactory.Instance);
        Dispatcher = BrokerHandlers.All(
            broker,
            new CoordinatorDirectory(),
            quorum: null!,
            configuration,
            authorizer,
            new BrokerRequests(_replicas, new TcpLeaderConnector(1)));
    }

    public RequestDispatcher Dispatcher { get; }

    public static Guid IdOf(string topic) => new(SHA256.HashData(Encoding.UTF8.GetBytes(topic)).AsSpan(0, 16));

    public void Dispose() => _replicas.Dispose();
}
