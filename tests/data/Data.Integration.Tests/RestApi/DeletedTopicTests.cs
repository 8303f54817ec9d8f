using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Data.Integration.Tests.RestApi.V2;
using Milena.Data.Integration.Tests.RestApi.V3;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi;

public sealed class DeletedTopicTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData(2, false, 40402, 40401)]
    [InlineData(2, true, 40402, 40402)]
    [InlineData(3, false, 40403, 40401)]
    [InlineData(3, true, 40403, 40403)]
    public async Task Writes_to_a_deleted_partition_return_not_found_instead_of_timing_out(
        int version, bool isRecreated, int firstError, int laterError)
    {
        var time = new FakeTimeProvider();
        var options = new RestOptions { Time = time };
        await using var admin = await ClusterInTest.StartAsync(milena.Broker);
        await using var rest = await RestInTest.StartAsync(
            milena.Broker, options, milena.Broker.CreateClient(new ClientOptions { AllowTopicCreation = false }));
        var topic = await admin.CreateTopicAsync(partitions: 2);
        Assert.Contains("\"offset\":0", (await WriteAsync()).Text, StringComparison.Ordinal);
        (await admin.DeleteAsync($"/topics/{topic}")).Expect(204);
        if (isRecreated)
        {
            (await admin.PostAsync("/topics", RestV2.Parse($$"""{"topic_name":"{{topic}}","partitions_count":1}""")))
                .Expect(201);
        }

        await milena.Broker.WaitForMetadataAsync();
        Assert.Equal(firstError, (int?)(await WriteAsync()).Json["error_code"]);
        var later = WriteAsync();
        await Wait.UntilAsync(() =>
        {
            time.Advance(options.CreationTimeout);
            return later.IsCompleted;
        });
        Assert.Equal(laterError, (int?)(await later).Json["error_code"]);

        Task<Response> WriteAsync() => version == 2
            ? rest.SendAsync(HttpMethod.Post, $"/topics/{topic}/partitions/1", """{"records":[{}]}""", RestV2.Json)
            : rest.SendAsync(HttpMethod.Post, $"{admin.Path}/topics/{topic}/records", """{"partition_id":1}""");
    }
}
