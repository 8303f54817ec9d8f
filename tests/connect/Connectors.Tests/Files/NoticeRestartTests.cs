namespace Milena.Connectors.Tests.Files;

public class NoticeRestartTests
{
    [Fact]
    public async Task A_rejected_file_is_reported_across_restarts_until_it_is_replaced_with_a_valid_one()
    {
        await using var source = FolderSource.OfCsv(("halt.on.error", "false"));
        source.Write("a.csv", "id,n\n1,3,50\n2,4,20\n3,5,10\n");
        await (await source.StartAsync()).ReadAsync(0);
        Assert.Contains("a.csv", source.Reported.Keys);

        await source.RestartAsync();
        await source.ReadAsync(0);
        Assert.Contains("such as a.csv", source.Reported["refused"], StringComparison.Ordinal);

        File.Delete(Path.Combine(source.Input, "error", "a.csv"));
        source.Write("a.csv", "id,n\n1,3.5\n");
        await source.ReadAsync(1);
        Assert.Empty(source.Reported.Keys.Intersect(["a.csv", "refused"]));
    }
}
