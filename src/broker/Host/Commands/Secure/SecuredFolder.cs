using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Milena.Host.Configuration;
using Milena.Platform.Text;

namespace Milena.Host.Commands.Secure;

/// <summary>The folder that <see cref="SecureInitCommand"/> has written, as the later commands use it.</summary>
/// <remarks>
/// Every failure is a <see cref="StartupException"/> that names the file. A command reads all that it needs before it
/// writes, so that an invalid file leaves the others unchanged.
/// </remarks>
internal sealed partial class SecuredFolder(string path)
{
    /// <summary>The trust store of nodes and clients. It has two CAs while one replaces the other.</summary>
    public const string AuthoritiesFile = "ca.pem";

    /// <summary>The key of the CA that issues certificates.</summary>
    public const string KeyFile = "ca.key";

    private readonly string _path = Path.GetFullPath(path);

    public string PathOf(string name) => Path.Combine(_path, name);

    public bool Has(string name) => File.Exists(PathOf(name));

    /// <summary>Lists the names of the nodes' files, in the order of their numbers.</summary>
    /// <param name="extension"><c>pem</c> or <c>properties</c>.</param>
    public List<string> ListNodeFiles(string extension)
    {
        var files = Directory.Exists(_path) ? Directory.GetFiles(_path, $"node-*.{extension}") : [];
        if (files.Length == 0)
        {
            throw new StartupException(
                $"{_path} has no node-N.{extension}. Name the folder that milena secure init has written.");
        }

        var names = files.Select(file => Path.GetFileName(file));
        return [.. names.OrderBy(name => name.Length).ThenBy(name => name, StringComparer.Ordinal)];
    }

    public ClusterCertificates ReadAuthority()
    {
        var trusted = ReadCertificates(AuthoritiesFile);
        return ReadPem(KeyFile, key => ClusterCertificates.FromKey(key, trusted));
    }

    public X509Certificate2Collection ReadCertificates(string name) => ReadPem(name, pem =>
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        if (certificates.Count == 0)
        {
            throw new CryptographicException("it has no certificate in PEM.");
        }

        return certificates;
    });

    /// <param name="issuers">One of them must have issued the certificate.</param>
    public NodeCertificate ReadNodeCertificate(string name, IEnumerable<X509Certificate2> issuers)
    {
        var certificate = ReadCertificates(name)[0];
        if (!issuers.Any(issuer => ClusterCertificates.HasIssued(issuer, certificate)))
        {
            throw Unusable(
                name,
                $"it is the certificate of {certificate.Subject}, and none that this authority has issued for a node.");
        }

        return NodeCertificate.Of(certificate);
    }

    public T ReadPem<T>(string name, Func<string, T> parse) => Read(name, bytes => parse(TextFile.DecodePem(bytes)));

    public PropertiesText ReadProperties(string name) => Read(name, PropertiesText.Decode);

    public StartupException Unusable(string name, string reason) =>
        new($"{PathOf(name)} cannot be used, and nothing was changed: {reason}");

    /// <summary>Replaces files that only their owner may read, in the given order.</summary>
    public Task WriteSecretsAsync(IEnumerable<(string Name, string Text)> files)
    {
        var texts = files.Select(file => KeyValuePair.Create(PathOf(file.Name), file.Text)).ToList();
        return ChangeAsync(() => SecretFile.WriteAsync(texts));
    }

    /// <summary>Replaces a file atomically, because nodes and clients may be reading it.</summary>
    /// <remarks>Its revocation lists stay.</remarks>
    public Task WriteCertificatesAsync(string name, IEnumerable<X509Certificate2> certificates) =>
        ChangeAsync(async () =>
        {
            var temporary = PathOf($"{name}.new");
            var text = string.Concat(certificates.Select(certificate => certificate.ExportCertificatePem() + "\n"));
            var revocationLists = Has(name) ? ReadPem(name, ExtractRevocationLists) : "";
            await File.WriteAllTextAsync(temporary, text + revocationLists);
            File.Move(temporary, PathOf(name), overwrite: true);
        });

    public Task DeleteAsync(string name) => ChangeAsync(() =>
    {
        File.Delete(PathOf(name));
        return Task.CompletedTask;
    });

    private static string ExtractRevocationLists(string pem) =>
        string.Concat(RevocationList().Matches(pem).Select(list => list.Value + "\n"));

    [GeneratedRegex("-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----")]
    private static partial Regex RevocationList();

    private T Read<T>(string name, Func<byte[], T> parse)
    {
        try
        {
            return parse(File.ReadAllBytes(PathOf(name)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{PathOf(name)} cannot be read, and nothing was changed: {e.Message}");
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or FormatException)
        {
            throw Unusable(name, e.Message);
        }
    }

    private async Task ChangeAsync(Func<Task> change)
    {
        try
        {
            await change();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{_path} cannot be written: {e.Message} Run the command again when it can.");
        }
    }
}
