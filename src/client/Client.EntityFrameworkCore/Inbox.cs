using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Milena.Client.Hosting;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Ensures that a handler changes a database only once per record, even if records are redelivered or reordered.
/// </summary>
public static class Inbox
{
    internal const int MaxGroupCharacters = 255;

    /// <summary>Adds the table <c>MilenaInbox</c> to a model. The application's migrations create it.</summary>
    /// <param name="model">The argument of <c>OnModelCreating</c>.</param>
    /// <param name="schema">The schema of the table; null for the model's default.</param>
    public static ModelBuilder AddMilenaInbox(this ModelBuilder model, string? schema = null)
    {
        var records = model.Entity<InboxRecord>().ToTable("MilenaInbox", schema);
        records.Property(record => record.Id).ValueGeneratedNever();
        records.Property(record => record.Group).HasMaxLength(MaxGroupCharacters);
        records.Property(record => record.Topic).HasMaxLength(Contexts.MaxTopicCharacters);
        records.HasIndex(record => record.HandledAtMs);
        return model;
    }

    /// <summary>
    /// Registers only the cleanup service, which deletes expired inbox rows every 10 minutes. Use this overload if the
    /// application calls <see cref="HandleOnceAsync"/> itself.
    /// </summary>
    /// <typeparam name="TContext">
    /// A context among the services. It must reach the same database in every scope.
    /// </typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Changes the options, which all inboxes of the application share.</param>
    /// <remarks>
    /// A wrong option fails the host's start with an <see cref="OptionsValidationException"/>. Errors of the database
    /// are logged.
    /// </remarks>
    public static IServiceCollection AddMilenaInbox<TContext>(
        this IServiceCollection services, Action<InboxOptions>? configure = null)
        where TContext : DbContext
    {
        services.AddOptions<InboxOptions>().Configure(options => configure?.Invoke(options))
            .Validate(options => options.Retention > TimeSpan.Zero, "The inbox's Retention must be more than zero.")
            .ValidateOnStart();
        return services.AddHostedService<InboxCleaner<TContext>>();
    }

    /// <summary>
    /// Runs the handlers of a group's hosted consumers as <see cref="HandleOnceAsync"/> does, with the context of their
    /// scope, and deletes old rows.
    /// </summary>
    /// <typeparam name="TContext">
    /// A scoped context among the services, through which the handlers make their changes.
    /// </typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="group">As in <c>AddMilenaConsumer</c>. Call this method once for each group.</param>
    /// <param name="configure">Changes the options, which all inboxes of the application share.</param>
    /// <remarks>
    /// The inbox is a middleware. It never commits the changes of a failed handler, even if other middleware catches
    /// the exception. A wrong option, or a group without a hosted consumer, fails the host's start with an
    /// <see cref="OptionsValidationException"/>.
    /// </remarks>
    public static IServiceCollection AddMilenaInbox<TContext>(
        this IServiceCollection services, string group, Action<InboxOptions>? configure = null)
        where TContext : DbContext =>
        services.AddMilenaInbox<TContext>(configure)
            .AddScoped<IConsumerMiddleware>(scope => new InboxMiddleware<TContext>(scope, group))
            .AddSingleton<IConsumerCheck>(
                provider => new InboxCheck(group, provider.GetRequiredService<IOptions<InboxOptions>>()))
            .AddSingleton<IValidateOptions<InboxOptions>>(provider => new GroupCheck(provider, group));

    /// <summary>
    /// Runs a handler unless the group has handled the record. The handler's changes and a row for the record are saved
    /// and committed in one transaction.
    /// </summary>
    /// <param name="context">
    /// Its model needs <see cref="AddMilenaInbox(ModelBuilder, string?)"/>. After a failure it tracks no entities.
    /// </param>
    /// <param name="record">
    /// The record. It is identified by its header <c>outbox.id</c>, or else by topic, partition, offset and timestamp.
    /// If key and value are byte arrays, they are compared too. Read it with
    /// <see cref="ConsumerOptions.ReadCommitted"/>, because the inbox cannot tell that a record was aborted.
    /// Otherwise the context's logger gets a warning at the first record of a transaction. It also gets one at the
    /// first record that is older than <see cref="InboxOptions.Retention"/>.
    /// </param>
    /// <param name="group">Each group handles a record once.</param>
    /// <param name="handle">
    /// Changes the database through <paramref name="context"/>. It may save, and must not begin a transaction.
    /// </param>
    /// <param name="cancellation">Cancels the calls to the database.</param>
    /// <returns>False if the record was handled before, or by another consumer meanwhile.</returns>
    /// <exception cref="InvalidOperationException">
    /// The model has no inbox, or the context has a transaction or unsaved changes.
    /// </exception>
    /// <exception cref="Exception">
    /// The handler or the database has failed. Call again for the same record, with a new context.
    /// </exception>
    public static Task<bool> HandleOnceAsync<TKey, TValue>(
        this DbContext context,
        ConsumedRecord<TKey, TValue> record,
        string group,
        Func<Task> handle,
        CancellationToken cancellation = default)
    {
        InboxWarnings.CheckRecord(context, record, group);
        return InboxTransaction.RunAsync(context, [record], group, handle, cancellation);
    }

    /// <summary>
    /// Detects a misspelled group name. The intended group's handlers would otherwise run without the inbox, and their
    /// changes would never be saved.
    /// </summary>
    private sealed class GroupCheck(IServiceProvider services, string group) : IValidateOptions<InboxOptions>
    {
        public ValidateOptionsResult Validate(string? name, InboxOptions options)
        {
            var groups = services.GetServices<IHostedConsumer>()
                .Select(consumer => consumer.Group)
                .Distinct()
                .Order(StringComparer.Ordinal)
                .ToList();
            if (groups.Contains(group))
            {
                return ValidateOptionsResult.Success;
            }

            var advice = groups.Count == 0
                ? "Add one with AddMilenaConsumer."
                : $"The hosted consumers' groups are '{string.Join("', '", groups)}'.";
            return ValidateOptionsResult.Fail(
                $"AddMilenaInbox names the group '{group}', which has no hosted consumer. " + advice);
        }
    }
}
