using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Creates the topics and schemas that a statement needs, with the rights of its user. The query itself runs with the rights of the service.
/// </summary>
/// <param name="schemas">The schema registry, with the rights of the user.</param>
internal sealed class UserHost(IStreamHost host, ISchemaRegistry schemas, UserPermissions rights) : IStreamHost
{
    public ISchemaRegistry Schemas => schemas;

    public int? PartitionsOf(string topic) => host.PartitionsOf(topic);

    public void CheckRead(Source source) => rights.Require(Operation.Read, source);

    public void CreateTopic(string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings)
    {
        rights.RequireCreation(topic);
        host.CreateTopic(topic, partitions, replicas, settings);
    }

    public void DeleteTopic(string topic) => throw Rejection();

    public void Start(Plan plan) => throw Rejection();

    public void Stop(string query) => throw Rejection();

    public void Pause(string query) => throw Rejection();

    public void Resume(Plan plan) => throw Rejection();

    public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) => throw Rejection();

    private static InvalidOperationException Rejection() => new("A statement that is prepared runs nothing yet.");
}
