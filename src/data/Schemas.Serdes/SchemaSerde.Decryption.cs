using Milena.Client;

namespace Milena.Schemas.Serdes;

internal sealed partial class SchemaSerde<T> : IDecryptingSerde
{
    private const int SubjectNotFound = 40401;

    public bool HasDecrypted(string topic) => _rules.HasDecrypted(topic);

    public async ValueTask<bool> IsEncryptedAsync(string topic, bool isKey)
    {
        try
        {
            var subject = SubjectNames.Topic(topic, isKey, null);
            var newest = await registry.GetVersionAsync(subject).ConfigureAwait(false);
            return newest.Rules?.EncryptsDataOf(newest.Schema) == true;
        }
        catch (RegistryException e) when (e.ErrorCode == SubjectNotFound)
        {
            return false;
        }
    }
}
