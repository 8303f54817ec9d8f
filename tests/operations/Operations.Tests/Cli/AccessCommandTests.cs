using Milena.Client;
using Milena.Commands;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class AccessCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_user_is_added_with_a_typed_password_listed_and_deleted()
    {
        var user = NewName("alice");
        Assert.Equal(
            (0, $"The user {user} can authenticate.\n", "Password: "),
            await RunForOutcomeAsync(["user", "set", user], typed: "secret"));
        Assert.Equal(
            [new ScramCredential(ScramMechanism.Sha256, 8192), new ScramCredential(ScramMechanism.Sha512, 8192)],
            (await Client.Admin.DescribeScramUsersAsync())[user]);
        Assert.Matches($@"(?m)^{user} +SCRAM-SHA-256, *SCRAM-SHA-512$", (await RunAsync("user", "list")).Succeeded());
        (await RunAsync("user", "delete", user, "--yes")).Succeeded();
        Assert.Equal(ExitCodes.Failure, (await RunAsync("user", "delete", user, "--yes")).ExitCode);
    }

    [Theory]
    [InlineData("create")]
    [InlineData("list")]
    [InlineData("renew", "some-token")]
    [InlineData("expire", "some-token", "--yes")]
    public async Task A_token_command_names_the_setting_that_turns_tokens_on(params string[] command)
    {
        var run = await RunAsync(["delegation-token", .. command]);
        Assert.Equal(ExitCodes.Failure, run.ExitCode);
        Assert.Contains("To turn them on, set delegation.token.secret.key ", run.Errors);
    }

    [Fact]
    public async Task A_password_comes_from_a_file_where_there_is_no_terminal()
    {
        var user = NewName("bob");
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, "secret\n");
            Assert.Equal(ExitCodes.Usage, (await RunAsync("user", "set", user)).ExitCode);
            (await RunAsync("user", "set", user, "--password-file", file, "--mechanism", "scram-sha-256")).Succeeded();
            Assert.Equal(
                ScramMechanism.Sha256, Assert.Single((await Client.Admin.DescribeScramUsersAsync())[user]).Mechanism);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Quotas_are_set_listed_and_reset()
    {
        var user = NewName("carol");
        var set = await RunAsync(
            "quota", "set", "--user", user, "--client-id", "default", "producer_byte_rate=1e9",
            "request_percentage=150.5");
        Assert.Equal(
            $"Set producer_byte_rate=1000000000, request_percentage=150.5 for user {user} with client id <default>.\n",
            set.Succeeded());
        Assert.Equal(
            $$"""
            {"user":"{{user}}","clientId":"<default>","ip":null,"quota":"producer_byte_rate","value":"1000000000"}
            {"user":"{{user}}","clientId":"<default>","ip":null,"quota":"request_percentage","value":"150.5"}

            """.ReplaceLineEndings("\n"),
            (await RunAsync("quota", "list", "--user", user, "--output", "json")).Succeeded());
        (await RunAsync(
            "quota", "reset", "--user", user, "--client-id", "default", "producer_byte_rate",
            "request_percentage")).Succeeded();
        Assert.Equal("There are no such quotas.\n", (await RunAsync("quota", "list", "--user", user)).Succeeded());
        Assert.Equal(ExitCodes.Usage, (await RunAsync("quota", "set", "producer_byte_rate=1")).ExitCode);
    }

    [Fact]
    public async Task Rules_need_an_authorizer()
    {
        var rejected = await RunAsync("acl", "allow", "alice", "produce", "--topic", "orders");
        Assert.Equal(ExitCodes.Failure, rejected.ExitCode);
        Assert.Contains("authorizer.class.name", rejected.Errors);
        Assert.Contains(
            "has no authorizer", (await RunAsync("acl", "why", "alice", "produce", "--topic", "orders")).Succeeded());
        Assert.Equal(
            "There are no topics. Try: milena topic create NAME\n", (await RunAsync("topic", "list")).Succeeded());
    }

    private async Task<(int ExitCode, string Output, string Errors)> RunForOutcomeAsync(
        string[] arguments, string typed)
    {
        var run = await RunAsync(arguments, typed);
        return (run.ExitCode, run.Output, run.Errors);
    }
}
