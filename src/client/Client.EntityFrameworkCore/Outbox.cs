using System.IO.Hashing;
using System.Text;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// A transactional outbox: records are sent if and only if the database transaction that added them commits. Delivery
/// is at least once, and records with the same key keep their order.
/// </summary>
public static class Outbox
{
    internal const int MaxErrorCharacters = 1000;

    /// <summary>
    /// Adds the tables <c>MilenaOutbox</c> and <c>MilenaOutboxLease</c> to a model. The application's migrations create
    /// them.
    /// </summary>
    /// <param name="model">The argument of <c>OnModelCreating</c>.</param>
    /// <param name="schema">The schema of the tables; null for the model's default.</param>
    public static ModelBuilder AddMilenaOutbox(this ModelBuilder model, string? schema = null)
    {
        var records = model.Entity<OutboxRecord>().ToTable("MilenaOutbox", schema);
        records.Property(record => record.Topic).HasMaxLength(Contexts.MaxTopicCharacters);
        records.Property(record => record.Error).HasMaxLength(MaxErrorCharacters);
        records.Property(record => record.Headers);
        records.Property(record => record.Lane);
        records.Property(record => record.HoldsTopic);
        records.HasIndex(record => record.RetryAtMs);

        var leases = model.Entity<OutboxLease>().ToTable("MilenaOutboxLease", schema);
        leases.Property(lease => lease.Id).ValueGeneratedNever();
        leases.HasKey(lease => lease.Id);
        leases.Property(lease => lease.Owner);
        leases.Property(lease => lease.Turn);
        leases.HasData(new OutboxLease { Id = RelayLease.RowId });
        return model;
    }

    /// <summary>
    /// Adds the relay: a hosted service that sends the committed records of a context's outbox, and then deletes them.
    /// </summary>
    /// <typeparam name="TContext">
    /// A context among the services. It must reach the same database in every scope.
    /// </typeparam>
    /// <param name="services">The application's services. Add a client to them with <c>AddMilenaClient</c>.</param>
    /// <param name="configure">Changes the options, which all outboxes of the application share.</param>
    /// <param name="clientKey">The client's key; null for the client without one.</param>
    /// <remarks>
    /// The host's start fails with an <see cref="OptionsValidationException"/> for a wrong option, and with an
    /// <see cref="InvalidOperationException"/> if the client or the tables' model is missing. Errors of the database
    /// and the cluster are logged, and the relay tries again.
    /// </remarks>
    public static IServiceCollection AddMilenaOutbox<TContext>(
        this IServiceCollection services, Action<OutboxOptions>? configure = null, object? clientKey = null)
        where TContext : DbContext
    {
        services.AddOptions<OutboxOptions>().Configure(options => configure?.Invoke(options))
            .Validate(
                options => options.PollInterval.TotalMilliseconds >= 1 && options.PollInterval.TotalDays <= 1,
                "The outbox's PollInterval must be from 1 ms to 1 day.")
            .Validate(
                options => options.Lease.TotalSeconds >= 1 && options.Lease.TotalDays <= 1,
                "The outbox's Lease must be from 1 s to 1 day.")
            .ValidateOnStart();
        return services.AddSingleton(provider => new CommitSignal<TContext>(provider, clientKey))
            .ConfigureDbContext<TContext>(
                static (provider, options) =>
                    options.AddInterceptors(provider.GetRequiredService<CommitSignal<TContext>>()),
                ServiceLifetime.Singleton)
            .AddHostedService<OutboxRelay<TContext>>();
    }

    /// <summary>
    /// Adds a health check that reports a record that has waited too long in the outbox, with the reason.
    /// </summary>
    /// <typeparam name="TContext">A context among the services.</typeparam>
    /// <param name="builder">From <c>services.AddHealthChecks()</c>.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="maxWait">How long a record may wait; null for 1 minute.</param>
    /// <param name="failureStatus">The status if a record waits too long or the database does not respond.</param>
    /// <param name="tags">The tags of the check.</param>
    public static IHealthChecksBuilder AddMilenaOutbox<TContext>(
        this IHealthChecksBuilder builder, string name = "milena-outbox", TimeSpan? maxWait = null,
        HealthStatus failureStatus = HealthStatus.Degraded, IEnumerable<string>? tags = null)
        where TContext : DbContext => builder.Add(new HealthCheckRegistration(
            name,
            scope => new OutboxHealth(scope.GetRequiredService<TContext>(), maxWait ?? TimeSpan.FromMinutes(1)),
            failureStatus,
            tags));

    /// <summary>
    /// Serializes a record and adds it to the context. <c>SaveChanges</c> stores it with the other changes, and the
    /// relay sends it once they are committed.
    /// </summary>
    /// <param name="context">Its model needs <see cref="AddMilenaOutbox(ModelBuilder, string?)"/>.</param>
    /// <param name="topic">The topic that the record goes to.</param>
    /// <param name="key">Records with one key keep their order. Null for a record that needs no order.</param>
    /// <param name="value">
    /// Null for a tombstone. Later changes of the object, such as an id that the database generates, are not sent.
    /// </param>
    /// <param name="values">
    /// Writes the value. Null for the client's default format: see <see cref="ClientOptions.DefaultSerdes"/>.
    /// </param>
    /// <param name="keys">Writes the key. Null for the client's default format.</param>
    /// <param name="headers">The record also gets the header <c>outbox.id</c>, and those of the current trace.</param>
    /// <param name="cancellation">Cancels a serde's wait for its schema.</param>
    /// <exception cref="ArgumentException">The topic name is invalid.</exception>
    /// <exception cref="InvalidOperationException">The model has no outbox.</exception>
    /// <exception cref="NotSupportedException">
    /// The key or value type has no serde. Exceptions from a serde propagate too. In both cases no record is added.
    /// </exception>
    public static async Task AddToOutboxAsync<TKey, TValue>(
        this DbContext context,
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TValue>? values = null,
        ISerde<TKey>? keys = null,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        CancellationToken cancellation = default)
    {
        if (!IsValidTopicName(topic))
        {
            throw new ArgumentException(
                $"'{topic}' is no name of a topic: use 1 to 249 letters, digits, '.', '_' and '-'.", nameof(topic));
        }

        var table = context.Table<OutboxRecord>();
        var defaults = context.DefaultSerdes();
        keys ??= Serdes.For<TKey>(defaults);
        values ??= Serdes.For<TValue>(defaults);
        var preparation = Preparation.Combine(
            Preparation.StartForWrite(key, keys, new RecordPart(topic, isKey: true, headers), cancellation),
            Preparation.StartForWrite(value, values, new RecordPart(topic, isKey: false, headers), cancellation));
        if (preparation is not null)
        {
            await preparation.ConfigureAwait(false);
        }

        using var bytes = SerializedRecord.Serialize(topic, key, value, keys, values, ref headers);
        var record = bytes.AsOutgoing(headers, partition: null, timestampMs: 0, isPosted: false);
        var keyBytes = key is null ? null : record.Key.ToArray();
        var valueBytes = value is null ? null : record.Value.ToArray();
        table.Add(new OutboxRecord
        {
            Topic = topic,
            Key = keyBytes,
            Value = valueBytes,
            Headers = OutboxHeaders.Pack(topic, ClientTelemetry.WithTrace(headers)),
            TimestampMs = context.NowMs(),
            Lane = ChooseLane(topic, keyBytes),
        });
        CommitSignal.ExpectCommit(context);
    }

    private static bool IsValidTopicName(string topic)
    {
        if (string.IsNullOrEmpty(topic) || topic.Length > Contexts.MaxTopicCharacters || topic is "." or "..")
        {
            return false;
        }

        return topic.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '_' or '-');
    }

    /// <summary>
    /// Returns the id of the record's lane: a set of rows that are sent in order. A record without a key needs no
    /// order, so it gets a random lane.
    /// </summary>
    private static long ChooseLane(string topic, byte[]? key)
    {
        if (key is null)
        {
            return Random.Shared.NextInt64();
        }

        var topicHash = (long)XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(topic));
        return (long)XxHash64.HashToUInt64(key, seed: topicHash);
    }
}
