using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Creates the topics and schemas that a statement needs, with the rights of its user. The query itself runs with the
/// rights of the service.
/// </summary>
/// <param name="schemas">The schema registry, with the rights of the user.</param>
internal sealed class UserHost(IStreamHost host, ISchemaRegistry schemas, UserPermissions rights) : IStreamHost
{
    public ISchemaRegistry Schemas => schemas;

    public int? PartitionsOf(string topic) => host.PartitionsOf(topic);

    /// <remarks><see cref="UserPermissions.Check"/> has required the right to read the topic.</remarks>
    public TopicSample SampleTopic(string topic) => host.SampleTopic(topic);

    public bool MayExpireRecords(string topic) => host.MayExpireRecords(topic);

    public bool TryCompactTopic(string topic)
    {
        if (rights.Caller?.WouldAllow(Operation.AlterConfigs, Resource.Topic(topic)) == false)
        {
            return false;
        }

        // This check is the one that the audit log records.
        rights.Require(Operation.AlterConfigs, topic);
        return host.TryCompactTopic(topic);
    }

    public void CheckRead(Source source) => rights.Require(Operation.Read, source);

    public void CreateTopic(string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings)
    {
        rights.RequireCreation(topic);
        host.CreateTopic(topic, partitions, replicas, settings);
    }

    public void DeleteTopic(string topic) => throw CreatePrepareOnlyError();

    public void Start(Plan plan) => throw CreatePrepareOnlyError();

    public void Stop(string query) => throw CreatePrepareOnlyError();

    public void Pause(string query) => throw CreatePrepareOnlyError();

    public void Resume(Plan plan) => throw CreatePrepareOnlyError();

    public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) => throw CreatePrepareOnlyError();

    private static InvalidOperationException CreatePrepareOnlyError() =>
        new("A statement that is prepared runs nothing yet.");
}
