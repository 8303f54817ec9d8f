using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Milena.Client.Hosting;

/// <summary>Adds consumers that run with the host.</summary>
public static class ConsumerServices
{
    /// <summary>Processes the records of a topic while the host runs. Each is processed at least once.</summary>
    /// <remarks>
    /// A client must be registered. If a type has no serde, the host's startup throws a
    /// <see cref="NotSupportedException"/>.
    /// </remarks>
    /// <param name="handle">
    /// Receives the record, a scoped service provider, and a token that is cancelled when the host stops or
    /// <see cref="HostedConsumerOptions.HandlerTimeout"/> elapses. If the handler throws, the record is retried.
    /// </param>
    /// <param name="keys">Null for the client's default format: see <see cref="ClientOptions.DefaultSerdes"/>.</param>
    /// <param name="values">The value serde. Null for the client's default format.</param>
    /// <exception cref="ArgumentException">
    /// An option is out of its range, or a retry topic has the name of another topic.
    /// </exception>
    public static IServiceCollection AddMilenaConsumer<TKey, TValue>(
        this IServiceCollection services,
        string topic,
        string group,
        Func<ConsumedRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handle,
        HostedConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null) =>
        services.AddMilenaConsumer([topic], group, handle, options, keys, values);

    /// <summary>
    /// Adds a hosted consumer whose records a handler class processes. The class may ask for scoped services in its
    /// constructor.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// An option is out of its range, or a retry topic has the name of another topic.
    /// </exception>
    public static IServiceCollection AddMilenaConsumer<TKey, TValue, THandler>(
        this IServiceCollection services,
        string topic,
        string group,
        HostedConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null)
        where THandler : class, IRecordHandler<TKey, TValue> =>
        services.AddMilenaConsumer<TKey, TValue, THandler>([topic], group, options, keys, values);

    /// <summary>
    /// Adds a hosted consumer whose function processes the records of several topics. There is no order between topics.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// There is no topic, an option is out of its range, or a retry topic has the name of another.
    /// </exception>
    public static IServiceCollection AddMilenaConsumer<TKey, TValue>(
        this IServiceCollection services,
        IReadOnlyCollection<string> topics,
        string group,
        Func<ConsumedRecord<TKey, TValue>, IServiceProvider, CancellationToken, Task> handle,
        HostedConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null) =>
        RegisterConsumer(services, new ConsumerRegistration<TKey, TValue>(
            topics.ToHashSet(), group, TakesBatches: false,
            (records, scope, stopping) => handle(records[0], scope, stopping), options ?? new(),
            keys, values));

    /// <summary>
    /// Adds a hosted consumer whose handler class processes the records of several topics. There is no order between
    /// topics.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// There is no topic, an option is out of its range, or a retry topic has the name of another.
    /// </exception>
    public static IServiceCollection AddMilenaConsumer<TKey, TValue, THandler>(
        this IServiceCollection services,
        IReadOnlyCollection<string> topics,
        string group,
        HostedConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null)
        where THandler : class, IRecordHandler<TKey, TValue>
    {
        services.TryAddScoped<THandler>();
        return services.AddMilenaConsumer(
            topics,
            group,
            static (record, scope, stopping) => scope.GetRequiredService<THandler>().HandleAsync(record, stopping),
            options,
            keys,
            values);
    }

    /// <summary>
    /// Adds a hosted consumer whose function processes records in batches. Each record is processed at least once.
    /// </summary>
    /// <param name="handle">
    /// Is called like <see cref="IBatchHandler{TKey, TValue}.HandleAsync"/>, with the services of the batch's scope.
    /// </param>
    /// <exception cref="ArgumentException">
    /// There is no topic, an option is out of its range, or a retry topic has the name of another.
    /// </exception>
    public static IServiceCollection AddMilenaBatchConsumer<TKey, TValue>(
        this IServiceCollection services,
        IReadOnlyCollection<string> topics,
        string group,
        Func<IReadOnlyList<ConsumedRecord<TKey, TValue>>, IServiceProvider, CancellationToken, Task> handle,
        HostedConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null) =>
        RegisterConsumer(
            services,
            new ConsumerRegistration<TKey, TValue>(
                topics.ToHashSet(), group, TakesBatches: true, handle, options ?? new(), keys, values));

    /// <summary>
    /// Adds a hosted consumer whose handler class processes records in batches. Each record is processed at least once.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// There is no topic, an option is out of its range, or a retry topic has the name of another.
    /// </exception>
    public static IServiceCollection AddMilenaBatchConsumer<TKey, TValue, THandler>(
        this IServiceCollection services,
        IReadOnlyCollection<string> topics,
        string group,
        HostedConsumerOptions? options = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null)
        where THandler : class, IBatchHandler<TKey, TValue>
    {
        services.TryAddScoped<THandler>();
        return services.AddMilenaBatchConsumer(
            topics,
            group,
            static (records, scope, stopping) => scope.GetRequiredService<THandler>().HandleAsync(records, stopping),
            options,
            keys,
            values);
    }

    /// <summary>
    /// Runs a scoped class around the handlers of all hosted consumers. The class that is added first is the outermost.
    /// </summary>
    public static IServiceCollection AddMilenaMiddleware<TMiddleware>(this IServiceCollection services)
        where TMiddleware : class, IConsumerMiddleware
    {
        services.TryAddEnumerable(ServiceDescriptor.Scoped<IConsumerMiddleware, TMiddleware>());
        return services;
    }

    private static IServiceCollection RegisterConsumer<TKey, TValue>(
        IServiceCollection services, ConsumerRegistration<TKey, TValue> registration)
    {
        registration.Options.Check(registration.Topics);
        // AddHostedService would skip a second consumer with the same type arguments as a duplicate.
        var id = new object();
        return services.AddKeyedSingleton(id, (provider, _) => new HostedConsumer<TKey, TValue>(registration, provider))
            .AddSingleton<IHostedService>(GetConsumer).AddSingleton<IHostedConsumer>(GetConsumer);

        HostedConsumer<TKey, TValue> GetConsumer(IServiceProvider provider) =>
            provider.GetRequiredKeyedService<HostedConsumer<TKey, TValue>>(id);
    }
}
