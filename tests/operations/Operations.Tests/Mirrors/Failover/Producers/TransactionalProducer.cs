using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>
/// Milena's transactional producer. One transaction can span several plan steps, topics and forced cutovers.
/// </summary>
/// <remarks>
/// After a cutover, the new cluster may reject the producer. Its transaction then counts as aborted, and it is
/// recreated.
/// </remarks>
internal sealed class TransactionalProducer(string name, Deployment deployment) : ModelProducer
{
    private readonly List<SentRecord> _uncommittedRecords = [];
    private (MilenaClient Client, Producer Producer, Site Site)? _instance;
    private Transaction? _transaction;

    private bool HasActiveClusterChanged => _instance?.Site != deployment.Active;

    public override async Task WriteAsync(IReadOnlyList<SentRecord> records)
    {
        if (_instance is { } running && !await PlainProducer.KnowsPartitionsAsync(running.Producer, records))
        {
            await DisposeAsync();
        }

        _instance ??= Connect();
        foreach (var record in records)
        {
            record.IsTransactional = true;
            _uncommittedRecords.Add(record);
        }

        try
        {
            _transaction ??= await _instance.Value.Producer.BeginTransactionAsync();
            await PlainProducer.SendAsync(_instance.Value.Producer, records);
        }
        catch (ClientException) when (HasActiveClusterChanged)
        {
            await DisposeAsync();
            await WriteAsync([.. records.Select(record => deployment.History.Add(record.Partition))]);
        }
    }

    public async Task EndAsync(bool commit)
    {
        if (_transaction is null)
        {
            return;
        }

        try
        {
            await (commit ? _transaction.CommitAsync() : _transaction.AbortAsync())
                .InTime($"{name} ends its transaction");
        }
        catch (ClientException) when (HasActiveClusterChanged)
        {
            await DisposeAsync();
            return;
        }

        deployment.History.CommittedTransactionsAreWhole(commit ? _uncommittedRecords : []);
        RecordTransactionOutcome(commit ? Outcome.Committed : Outcome.Aborted);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_instance is not null)
        {
            var (client, producer, _) = _instance.Value;
            await (_transaction?.DisposeAsync() ?? ValueTask.CompletedTask);
            await producer.DisposeAsync();
            await client.DisposeAsync();
        }

        _instance = null;
        RecordTransactionOutcome(Outcome.Aborted);
    }

    private void RecordTransactionOutcome(Outcome outcome)
    {
        _uncommittedRecords.ForEach(record => record.Outcome = outcome);
        _uncommittedRecords.Clear();
        _transaction = null;
    }

    private (MilenaClient, Producer, Site) Connect()
    {
        var client = ActiveSiteTransport.Connect(deployment);
        var options = new ProducerOptions
        {
            TransactionalId = deployment.NameOf(name),
            TransactionTimeout = TimeSpan.FromMinutes(15),
            DeliveryTimeout = Wait.Timeout,
        };
        return (client, client.CreateProducer(options), deployment.Active);
    }
}
