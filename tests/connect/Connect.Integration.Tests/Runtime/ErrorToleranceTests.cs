using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Connect.Runtime;
using Milena.Model;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>
/// <c>errors.tolerance=all</c> skips a record only if the record's data is known to have caused the error.
/// </summary>
[Trait("Set", "Full")]
public sealed class ErrorToleranceTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    [Theory]
    [InlineData(typeof(FormatException), true, true)]
    [InlineData(typeof(InvalidCastException), true, true)]
    [InlineData(typeof(EndOfStreamException), true, true)]
    [InlineData(typeof(InvalidOperationException), false, true)]
    [InlineData(typeof(IOException), false, false)]
    [InlineData(typeof(UnauthorizedAccessException), false, false)]
    [InlineData(typeof(HttpRequestException), false, false)]
    [InlineData(typeof(TimeoutException), false, false)]
    public void A_wrapped_error_is_classified_by_its_inner_exception(Type type, bool inTransform, bool whenSinkRejects)
    {
        var cause = new ConnectException("It has failed.", (Exception)Activator.CreateInstance(type)!);

        Assert.Equal(
            inTransform, ErrorClassifier.IsRecordError(new RecordFailure(ErrorStage.Transformation, "", cause)));
        Assert.Equal(whenSinkRejects, ErrorClassifier.IsRecordError(new RecordFailure(ErrorStage.Put, "", cause)));
    }

    [Theory]
    [InlineData(ErrorCode.MessageTooLarge, true)]
    [InlineData(ErrorCode.InvalidRecord, true)]
    [InlineData(ErrorCode.TopicAuthorizationFailed, false)]
    [InlineData(ErrorCode.ClusterAuthorizationFailed, false)]
    [InlineData(ErrorCode.PolicyViolation, false)]
    [InlineData(ErrorCode.OutOfOrderSequenceNumber, false)]
    public void A_source_skips_a_record_only_for_broker_errors_caused_by_its_data(ErrorCode code, bool isSkipped) =>
        Assert.Equal(
            isSkipped,
            ErrorClassifier.IsRecordError(new RecordFailure(ErrorStage.Produce, "", new ClientException(code, ""))));

    [Theory]
    [InlineData(404, 40403, true)]
    [InlineData(401, 40101, false)]
    [InlineData(403, 40301, false)]
    [InlineData(404, 404, false)]
    [InlineData(404, 40401, false)]
    [InlineData(422, 42205, false)]
    public async Task Schema_not_found_is_the_only_registry_error_that_counts_as_a_record_error(
        int status, int code, bool isSkipped)
    {
        await using var registry = await MockHttpServer.StartAsync(context =>
        {
            context.Response.StatusCode = status;
            return context.Response.WriteAsync($$"""{"error_code": {{code}}, "message": "No."}""");
        });
        using var converter = new AvroConverter();
        converter.Start(
            converter.Config.Parse(new Dictionary<string, string?> { ["schema.registry.url"] = $"{registry.Address}" }),
            isKey: false);

        var error = await Assert.ThrowsAnyAsync<ConnectException>(
            async () => await converter.ReadAsync("orders", [], [0, 0, 0, 0, 1, 0], default));

        Assert.Equal(isSkipped, ErrorClassifier.IsRecordError(new RecordFailure(ErrorStage.ValueConverter, "", error)));
    }

    [Theory]
    [InlineData("disk")]
    [InlineData("retried")]
    [InlineData("rejected")]
    public async Task A_tolerant_task_still_fails_on_a_system_error(string kind)
    {
        var name = $"system-{kind}";
        Throwing.Errors[name] = kind == "disk" ? new IOException("It is away.") : new RetriableException("It is away.");
        KeepingSink.Hooks[name] = (context, records) =>
            records.Count == 0 ? default : context.RejectAsync(records[0], new IOException("It is away."), default);
        (string, string)[] transform = kind == "rejected"
            ? []
            : [("transforms", "fail"), ("transforms.fail.type", "Throwing")];
        await connect.Client.SendAsync(name, "1", "1");

        await connect.CreateAsync(
            name,
            [
                ("connector.class", "KeepingSink"),
                ("topics", name),
                ("errors.tolerance", "all"),
                ("errors.retry.timeout", "1"),
                .. transform,
            ]);

        Assert.Contains(
            "not known to be the cause. The task reads it again: It is away.",
            await WhenFailedAsync(name),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_written_by_a_partially_failed_put_are_not_duplicated_after_a_restart()
    {
        for (var number = 0; number < 8; number++)
        {
            await connect.Client.SendAsync("picky", "1", $"{number}");
        }

        await connect.CreateAsync("picky", ("connector.class", "PickySink"), ("topics", "picky"));
        await WhenFailedAsync("picky");
        await connect.WhenCommittedAsync("picky", 5);
        await connect.DoAsync("PATCH", "/connectors/picky/config", """{"errors.tolerance":"all"}""");

        await connect.WhenCommittedAsync("picky", 8);
        Assert.Equal([0, 1, 2, 3, 4, 6, 7], PickySink.Written);
    }

    /// <remarks>Otherwise a sink that stores its offsets with its data would lose the bad record permanently.</remarks>
    [Theory]
    [InlineData("unreadable", "{")]
    [InlineData("unwritable", "\"")]
    public async Task A_sink_does_not_advance_past_a_record_whose_dead_letter_write_failed(string name, string quote)
    {
        await connect.Client.Admin.CreateTopicAsync(
            $"{name}-dead", 1, configs: new Dictionary<string, string> { ["max.message.bytes"] = "100" });
        await connect.Client.SendAsync(name, "1", $"{quote}{Guid.NewGuid()}{Guid.NewGuid()}{Guid.NewGuid()}{quote}");
        await connect.Client.SendAsync(name, "1", "2");
        KeepingSink.Hooks[name] = (context, records) =>
            records is [{ Value: string } bad, ..]
                ? context.RejectAsync(bad, new DataException("It is no number."), default)
                : default;

        await connect.CreateAsync(
            name,
            ("connector.class", "KeepingSink"),
            ("topics", name),
            ("errors.tolerance", "all"),
            (DeadLetters.TopicName, $"{name}-dead"));

        Assert.Contains($"{name}-dead", await WhenFailedAsync(name), StringComparison.Ordinal);
        Assert.Empty(KeepingSink.RecordsOf(name));
    }

    /// <returns>The task's trace.</returns>
    private async Task<string> WhenFailedAsync(string connector)
    {
        var status = await connect.WhenStatusAsync(connector, status => GetFailedTasks(status).Any());
        return GetFailedTasks(status).First().GetProperty("trace").GetString()!;

        static IEnumerable<JsonElement> GetFailedTasks(JsonElement status) =>
            status.GetProperty("tasks").EnumerateArray().Where(task => ConnectInTest.StateOf(task) == "FAILED");
    }
}
