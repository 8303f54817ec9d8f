using System.Globalization;
using Milena.Client;
using Milena.Http;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>Runs ASSERT TOPIC and ASSERT SCHEMA: waits until a topic or schema exists, or no longer exists.</summary>
internal sealed class Assertions(ITopicView topics, ISchemaRegistry? schemas, TimeProvider time)
{
    private const int AssertionFailed = 41700;
    private const int DefaultTimeoutMs = 1000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Caps the timeout that a statement specifies.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromHours(1);

    public async Task<Entity> AssertAsync(
        string text, AssertTopic assert, SqlSettings settings, CancellationToken cancellation)
    {
        var timeout = assert.Timeout ?? GetDefaultTimeout("ksql.assert.topic.default.timeout.ms", settings);
        await WaitUntilAssertionHoldsAsync(() => FindTopicMismatchAsync(assert, cancellation), timeout, cancellation);
        return new AssertedTopic(text, assert.Topic, assert.Exists);
    }

    public async Task<Entity> AssertAsync(
        string text, AssertSchema assert, SqlSettings settings, CancellationToken cancellation)
    {
        var registry = schemas ?? throw new SqlException("There is no schema registry that could be asked.");
        var timeout = assert.Timeout ?? GetDefaultTimeout("ksql.assert.schema.default.timeout.ms", settings);
        await WaitUntilAssertionHoldsAsync(
            () => FindSchemaMismatchAsync(assert, registry, cancellation), timeout, cancellation);
        return new AssertedSchema(text, assert.Subject, assert.Id, assert.Exists);
    }

    private static TimeSpan GetDefaultTimeout(string setting, SqlSettings settings)
    {
        if (settings[setting] is not { } text)
        {
            return TimeSpan.FromMilliseconds(DefaultTimeoutMs);
        }

        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var ms) || ms < 0)
        {
            throw new SqlException($"{setting} takes a number of milliseconds, and not '{text}'.");
        }

        return TimeSpan.FromMilliseconds(ms);
    }

    private static async Task<string?> FindSchemaMismatchAsync(
        AssertSchema assert, ISchemaRegistry registry, CancellationToken cancellation)
    {
        bool exists;
        try
        {
            if (assert.Subject is null)
            {
                exists = await registry.GetAsync(assert.Id!.Value, cancellation: cancellation) is not null;
            }
            else
            {
                exists = await SubjectHasSchemaAsync(registry, assert.Subject, assert.Id, cancellation);
            }
        }
        catch (RegistryException e) when (IsNotFound(e))
        {
            exists = false;
        }
        catch (RegistryException e)
        {
            return $"Cannot check schema existence: {e.Message}";
        }

        if (exists == assert.Exists)
        {
            return null;
        }

        var subject = assert.Subject is null ? "" : $" subject name {assert.Subject}";
        var id = assert.Id is null ? "" : $" id {assert.Id}";
        var state = exists ? "exists" : "does not exist";
        return $"Schema with{subject}{id} {state}";
    }

    /// <param name="id">Null for any schema.</param>
    private static async Task<bool> SubjectHasSchemaAsync(
        ISchemaRegistry registry, string subject, int? id, CancellationToken cancellation)
    {
        var newest = await registry.GetVersionAsync(subject, cancellation: cancellation);
        var found = id is null || newest.Id == id;
        for (var version = newest.Version - 1; version > 0 && !found; version--)
        {
            try
            {
                found = (await registry.GetVersionAsync(subject, version, cancellation)).Id == id;
            }
            catch (RegistryException e) when (IsNotFound(e))
            {
                // This version was deleted. Continue with older versions.
            }
        }

        return found;
    }

    private static bool IsNotFound(RegistryException e) => e.ErrorCode is >= 40400 and < 40500;

    private async Task<string?> FindTopicMismatchAsync(AssertTopic assert, CancellationToken cancellation)
    {
        TopicView? topic;
        try
        {
            topic = (await topics.FindAsync([assert.Topic], cancellation)).GetValueOrDefault(assert.Topic);
        }
        catch (ClientException e)
        {
            return $"Cannot check topic existence: {e.Message}";
        }

        if (!assert.Exists)
        {
            return topic is null ? null : $"Topic {assert.Topic} exists";
        }

        if (topic is null)
        {
            return $"Topic {assert.Topic} does not exist";
        }

        var problems = assert.Properties.Select(property => FindPropertyMismatch(property.Key, property.Value, topic));
        var message = string.Join('\n', problems.OfType<string>());
        return message.Length > 0 ? message : null;
    }

    private static string? FindPropertyMismatch(string property, object? expected, TopicView topic)
    {
        int? actual = property.ToUpperInvariant() switch
        {
            "PARTITIONS" => topic.Replicas.Count,
            "REPLICAS" => topic.Replicas.FirstOrDefault(),
            _ => null,
        };
        if (actual is null)
        {
            return $"ASSERT TOPIC checks PARTITIONS and REPLICAS, and not {property}.";
        }

        if (expected is long number && number == actual)
        {
            return null;
        }

        return $"The topic {topic.Name} has {property.ToLowerInvariant()} = {actual}, and the assertion says {expected}.";
    }

    /// <param name="findProblem">Returns null if the assertion holds.</param>
    /// <exception cref="RejectedException">The assertion still fails after the timeout.</exception>
    private async Task WaitUntilAssertionHoldsAsync(
        Func<Task<string?>> findProblem, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        var cappedTimeout = timeout < MaxTimeout ? timeout : MaxTimeout;
        while (await findProblem() is { } problem)
        {
            if (time.GetElapsedTime(start) >= cappedTimeout)
            {
                throw new RejectedException(AssertionFailed, problem);
            }

            await Task.Delay(PollInterval, time, cancellation);
        }
    }
}
