using Milena.Client.Migrations;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// Reads and extends the <see cref="LogHistory"/> of topics. Reading needs only the permission Describe, which Read and
/// Write imply. On Kafka, a history consists of the topic id.
/// </summary>
internal static class LogHistoryAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>Asks any broker, which may not know of a very recent change yet.</summary>
        public Task<Results<string, LogHistory>> DescribeLogHistoriesAsync(
            IEnumerable<string> topics, CancellationToken cancellation) =>
            admin.Calls.ForEachAsync<string, LogHistory>(
                "read the log history of",
                topics,
                admin.Calls.Routes.Any,
                request => ReadHistoriesAsync(request, topic => topic),
                cancellation);

        /// <summary>Asks the leaders, which know the history of all records that they have served.</summary>
        public Task<Results<TopicPartition, LogHistory>> DescribeLogHistoriesAtLeadersAsync(
            IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
        {
            return admin.Calls.ForEachAsync<TopicPartition, LogHistory>(
                "read the log history of",
                partitions,
                RouteToLeadersAsync,
                request => ReadHistoriesAsync(request, partition => partition.Topic),
                cancellation);

            async Task<IEnumerable<BrokerBatch<TopicPartition>>> RouteToLeadersAsync(
                PendingKeys<TopicPartition> pending, CancellationToken token)
            {
                var route = admin.Calls.Routes.Leader<TopicPartition>(partition => partition);
                var batches = await route(pending, token).ConfigureAwait(false);
                return batches.Select(batch => batch with { Use = ConnectionUse.Calls });
            }
        }

        /// <summary>Adds the forks that a topic lacks. It needs the permission AlterConfigs.</summary>
        /// <param name="forks">All that the topic is to have.</param>
        /// <exception cref="ClientException">The cluster refuses, as Kafka does.</exception>
        public async Task AddForksAsync(string topic, TopicForks forks, CancellationToken cancellation)
        {
            var message = new AddForksRequest { Topic = topic };
            message.Forks.AddRange(
                forks.All.Select(
                    fork => new AddForksRequest.Fork { Id = fork.Id, StartOffsets = [.. fork.StartOffsets] }));
            var results = await admin.Calls.ForEachAsync<string, bool>(
                "add forks to",
                [topic],
                admin.Calls.Routes.Any,
                async request =>
                {
                    var response = request.VersionOf(ApiKey.AddForks) < 0
                        ? new AddForksResponse { ErrorCode = ErrorCode.UnsupportedVersion }
                        : await request.RequestAsync(message).ConfigureAwait(false);
                    var isSupported = response.ErrorCode != ErrorCode.UnsupportedVersion;
                    var error = isSupported ? response.ErrorCode : ErrorCode.None;
                    request.SetResult(topic, error, response.ErrorMessage, isSupported);
                },
                cancellation).ConfigureAwait(false);
            if (!results[topic])
            {
                await HistoryInSettings.WriteForksAsync(admin, topic, forks, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Asks the broker of one connection.</summary>
    public static async Task<List<DescribedHistory>> ReadAsync(
        IBrokerConnection connection, List<string> topics, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!Serves(connection, ApiKey.DescribeLogHistories))
        {
            var ids = await ReadTopicIdsAsync(connection, topics, timeout, cancellation).ConfigureAwait(false);
            return Serves(connection, ApiKey.DescribeMirrors)
                ? await HistoryInSettings.ReadAsync(connection, ids, timeout, cancellation).ConfigureAwait(false)
                : ids;
        }

        using var response = await connection.AskAsync<DescribeLogHistoriesResponse>(
            ApiKey.DescribeLogHistories, new DescribeLogHistoriesRequest { Topics = topics }, timeout, cancellation)
            .ConfigureAwait(false);
        return response.Message.Topics.ConvertAll(topic =>
        {
            var forks = TopicForks.Of(topic.Forks.Select(fork => new TopicFork(fork.Id, [.. fork.StartOffsets])));
            return new DescribedHistory(topic.Name, topic.ErrorCode, new(topic.TopicId, topic.LogId, forks));
        });
    }

    private static async Task ReadHistoriesAsync<TKey>(
        AdminRequest<TKey, LogHistory> request, Func<TKey, string> topicOf)
        where TKey : notnull
    {
        var keysByTopic = request.Keys.ToLookup(topicOf);
        var names = keysByTopic.Select(keys => keys.Key).ToList();
        var topics = await request.ReadAsync(
            (connection, timeout, token) => ReadAsync(connection, names, timeout, token))
            .ConfigureAwait(false);
        foreach (var topic in topics)
        {
            foreach (var key in keysByTopic[topic.Name])
            {
                request.SetResult(key, topic.Error, message: null, topic.History);
            }
        }
    }

    private static async Task<List<DescribedHistory>> ReadTopicIdsAsync(
        IBrokerConnection connection, List<string> topics, TimeSpan timeout, CancellationToken cancellation)
    {
        var request = new MetadataRequest
        {
            Topics = topics.ConvertAll(name => new MetadataRequest.MetadataRequestTopic { Name = name }),
            AllowAutoTopicCreation = false,
        };
        using var response = await connection.AskAsync<MetadataResponse>(
            ApiKey.Metadata, request, timeout, cancellation)
            .ConfigureAwait(false);
        return response.Message.Topics.ConvertAll(
            topic => new DescribedHistory(
                topic.Name!, topic.ErrorCode, new(topic.TopicId, topic.TopicId, TopicForks.None)));
    }

    private static bool Serves(IBrokerConnection connection, ApiKey key)
    {
        try
        {
            return connection.VersionOf(key) >= 0;
        }
        catch (NotSupportedException)
        {
            // This is how a connection says that its broker lacks an API.
            return false;
        }
    }
}

/// <param name="History">Without meaning if there is an error.</param>
internal sealed record DescribedHistory(string Name, ErrorCode Error, LogHistory History);
