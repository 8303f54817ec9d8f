using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>Database context helpers for the outbox and the inbox.</summary>
internal static class Contexts
{
    /// <summary>The longest name that brokers allow a topic.</summary>
    public const int MaxTopicCharacters = 249;

    /// <exception cref="InvalidOperationException">The context's model lacks the table.</exception>
    public static DbSet<T> Table<T>(this DbContext context)
        where T : class
    {
        if (context.Model.FindEntityType(typeof(T)) is not null)
        {
            return context.Set<T>();
        }

        var setupMethod = typeof(T) == typeof(InboxRecord)
            ? nameof(Inbox.AddMilenaInbox)
            : nameof(Outbox.AddMilenaOutbox);
        throw new InvalidOperationException(
            $"The model of {context.GetType().Name} has no {typeof(T).Name}. Call modelBuilder."
                + $"{setupMethod}() in OnModelCreating.");
    }

    /// <summary>
    /// UTC milliseconds since 1970. Times are stored as numbers because SQLite cannot compare a
    /// <see cref="DateTimeOffset"/>.
    /// </summary>
    public static long NowMs(this DbContext context) =>
        GetTimeProvider(FindCoreOptions(context)?.ApplicationServiceProvider).GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>
    /// The default serdes of the relay's client, or without a relay those of the application's client.
    /// </summary>
    public static ISerdeSource? DefaultSerdes(this DbContext context)
    {
        var options = FindCoreOptions(context);
        var client = options?.Interceptors?.OfType<CommitSignal>().FirstOrDefault()?.Client
            ?? options?.ApplicationServiceProvider?.GetService<MilenaClient>();
        return client?.Options.DefaultSerdes;
    }

    /// <returns>Null unless the context comes from services that delete old rows of an inbox.</returns>
    public static TimeSpan? FindInboxRetention(this DbContext context)
    {
        // Options resolve to their defaults even if no inbox is registered, so look for what the registration adds.
        var services = FindCoreOptions(context)?.ApplicationServiceProvider;
        if (services?.GetService<IValidateOptions<InboxOptions>>() is null)
        {
            return null;
        }

        return services.GetRequiredService<IOptions<InboxOptions>>().Value.Retention;
    }

    /// <summary>Does some work with a new context, in a scope of its own.</summary>
    public static async Task<T> InScopeAsync<TContext, T>(this IServiceProvider services, Func<TContext, Task<T>> work)
        where TContext : DbContext
    {
        await using var scope = services.CreateAsyncScope();
        return await work(scope.ServiceProvider.GetRequiredService<TContext>()).ConfigureAwait(false);
    }

    public static TimeProvider GetTimeProvider(IServiceProvider? services) =>
        services?.GetService<TimeProvider>() ?? TimeProvider.System;

    public static string Truncate(this string text, int maxCharacters)
    {
        if (text.Length <= maxCharacters)
        {
            return text;
        }

        var splitsSurrogatePair = char.IsLowSurrogate(text[maxCharacters]);
        var length = splitsSurrogatePair ? maxCharacters - 1 : maxCharacters;
        return text[..length];
    }

    private static CoreOptionsExtension? FindCoreOptions(DbContext context) =>
        context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>();
}
