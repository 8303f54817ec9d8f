using System.Security.Cryptography;
using Milena.Host.Configuration;
using Milena.TextFiles;

namespace Milena.Host.Commands.Secure;

/// <summary>Issues new certificates for the nodes of a cluster that <see cref="SecureInitCommand"/> has made.</summary>
public sealed class SecureRenewCommand(TimeProvider time) : ICommand
{
    public string Name => "secure renew";

    public string Summary => "issue new certificates for the nodes of a closed cluster";

    public string Help => """
        FOLDER

        Issues new certificates, valid for two years, for all nodes in a folder that milena secure init has written, or for those of which it has node-N.pem. A running node takes a new
        file over by itself.
        """;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var folder = Path.GetFullPath(new Arguments(arguments).TheWord("FOLDER"));
        var authorityFile = Path.Combine(folder, SecureInitCommand.AuthorityFile);
        var authorityKey = await ReadPemAsync(Path.Combine(folder, SecureInitCommand.AuthorityKeyFile));
        using var certificates = ParsePem(
            authorityFile, await ReadPemAsync(authorityFile), pem => ClusterCertificates.FromPem(pem, authorityKey));
        var files = Directory.GetFiles(folder, "node-*.pem").Order(StringComparer.Ordinal).ToList();
        if (files.Count == 0)
        {
            throw new StartupException($"{folder} has no node-N.pem, whose certificate could be renewed.");
        }

        // Read all certificates first, so that an invalid one leaves every file unchanged.
        var hostByFile = new Dictionary<string, string>();
        foreach (var file in files)
        {
            hostByFile[file] = ParsePem(file, await ReadPemAsync(file), certificates.ReadHostName);
        }

        try
        {
            var renewedFiles = hostByFile.Select(
                entry => KeyValuePair.Create(entry.Key, certificates.Issue(entry.Value, time.GetUtcNow())));
            await SecretFile.WriteAsync([.. renewedFiles]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"The new certificates cannot be written: {e.Message}");
        }

        foreach (var (file, host) in hostByFile)
        {
            await terminal.Output.WriteLineAsync($"{file} is new, for {host}.");
        }

        return ExitCodes.Success;
    }

    private static async Task<string> ReadPemAsync(string file)
    {
        try
        {
            return TextFile.DecodePem(await File.ReadAllBytesAsync(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{file} cannot be read, and no certificate was renewed: {e.Message}");
        }
    }

    private static T ParsePem<T>(string file, string pem, Func<string, T> parse)
    {
        try
        {
            return parse(pem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new StartupException($"{file} cannot be used, and no certificate was renewed: {e.Message}");
        }
    }
}
