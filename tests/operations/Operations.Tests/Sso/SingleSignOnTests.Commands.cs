using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using Milena.Cli.Logins;
using Milena.Commands;
using Milena.Support;

namespace Milena.Operations.Tests.Sso;

public sealed partial class SingleSignOnTests
{
    private string LoginFile => Path.Combine(_home.FullName, "milena", "logins.json");

    [SkippableFact]
    public async Task Commands_use_a_login_at_its_cluster_only_and_renew_it_until_the_logout()
    {
        var node = sso.Node;
        var (exitCode, text) = await RunLoginAsync(
            "cleo", $"--client-id cli --registry {node.Registry} --worker {node.Connect} --sql {node.Sql}");
        Assert.True(exitCode == 0 && text.Contains("Logged in as cleo", StringComparison.Ordinal), text);
        Assert.True(
            OperatingSystem.IsLinux()
                && File.GetUnixFileMode(LoginFile) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));

        // Three concurrent commands share a single token renewal.
        await MakeRenewalDueAsync();
        string[] commands =
            ["topic list", $"schema subjects --registry {node.Registry}", $"connect status --worker {node.Connect}"];
        var outputs = await Task.WhenAll(commands.Select(async command => (await RunAsync(command)).EnsureSuccess()));
        Assert.Contains("sales-events", outputs[0], StringComparison.Ordinal);
        Assert.DoesNotContain("stock-events", outputs[0], StringComparison.Ordinal);
        Assert.Single(Provider.Events, "refresh_token cleo");
        (await RunAsync($"sql --server {node.Sql} -e SHOW\tSTREAMS;")).EnsureSuccess();

        // The token is not sent to a server that was not named at login.
        await using var other = await MockHttpServer.StartAsync(
            context => context.Response.WriteAsync($"[\"{context.Request.Headers.Authorization.Count}-credentials\"]"));
        Assert.Contains(
            "0-credentials",
            (await RunAsync($"schema subjects --registry {other.Address}")).Text,
            StringComparison.Ordinal);

        (await RunAsync("logout")).EnsureSuccess();
        Assert.Contains("revoke cleo", Provider.Events);
        Assert.Equal("[]", await File.ReadAllTextAsync(LoginFile));
        Assert.Contains("'milena login'", (await RunAsync(commands[1])).Error, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Login_rejects_a_wrong_audience_survives_a_provider_outage_and_ends_on_revocation()
    {
        Skip.IfNot(TestProfile.IsNightly, "Runs with PROFILE=nightly.");
        var (_, text) = await RunLoginAsync("dora", "--client-id other");
        Assert.Matches("another audience(.|\n)*the audience elsewhere", text);
        Assert.False(File.Exists(LoginFile));
        Assert.Equal(0, (await RunLoginAsync("dora", "--client-id other --token-type id")).ExitCode);

        // While the provider is down, the saved token is used until it expires.
        Provider.IsDown = true;
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var store = new LoginStore(LoginFile, time);
        var login = await MakeRenewalDueAsync();
        Assert.Equal(login.Token, await store.GetTokenAsync(login));
        time.SetUtcNow(login.ExpiresAt);
        Assert.Matches(
            "cannot be renewed",
            (await Assert.ThrowsAsync<CommandException>(() => store.GetTokenAsync(login))).Message);

        Provider.IsDown = false;
        await Provider.RevokeAsync("dora");
        await MakeRenewalDueAsync();
        Assert.Matches("invalid_grant.*Log in again", (await RunAsync("topic list")).Error);
    }

    private async Task<SavedLogin> MakeRenewalDueAsync()
    {
        var store = new LoginStore(LoginFile, TimeProvider.System);
        var login = store.Find(sso.Node.Address)! with { RenewAt = default };
        await store.SaveAsync(login);
        return login;
    }

    private async Task<(int ExitCode, string Text)> RunLoginAsync(string user, string options)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only on Linux does a variable move the user's files.");
        Provider.Groups[user] = ["sales"];
        var lines = new Recorded<string>();
        using var program =
            new RunningProgram(CreateStartInfo($"login --issuer {Provider.Issuer} {options}"), lines.Add);
        var prompt = await lines.FirstAsync(_ => true);
        Assert.StartsWith($"Open {Provider.Issuer}", prompt, StringComparison.Ordinal);
        await SsoFixture.ConfirmAsync(await browser.OpenAsync(prompt.Split(' ')[1]), user);
        return (await Task.Run(program.WaitForExit), program.Text);
    }

    private Task<ProgramResult> RunAsync(string command) => ExternalProgram.RunAsync(CreateStartInfo(command));

    private ProcessStartInfo CreateStartInfo(string command) =>
        new(NodeProcess.Program, command.Split(' '))
        {
            Environment = { ["XDG_DATA_HOME"] = _home.FullName, ["MILENA_SERVER"] = sso.Node.Address },
        };
}
