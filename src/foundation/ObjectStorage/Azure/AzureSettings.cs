namespace Milena.ObjectStorage;

/// <summary>The location of a container of Azure Blob Storage, and how to access it.</summary>
/// <remarks>
/// <see cref="BucketSettings.Url"/> is that of the account, such as <c>http://127.0.0.1:10000/devstoreaccount1</c>.
/// </remarks>
public sealed record AzureSettings : BucketSettings
{
    /// <summary>The name of the storage account.</summary>
    public string? Account { get; init; }

    /// <summary>
    /// The account key, in Base64. If no credentials are set, Azure's default credential chain is used.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>A shared access signature, in place of the key.</summary>
    public string? SasToken { get; init; }

    /// <summary>Holds account, URL and credentials, and overrides their settings.</summary>
    public string? ConnectionString { get; init; }

    /// <summary>Validates the settings. Returns an error message without secrets, or null if they are valid.</summary>
    public string? FindProblem(AzureSettingNames names)
    {
        if (!IsContainerName(Bucket))
        {
            return $"'{Bucket}' is no name of a container: it has 3 to 63 small letters, digits and hyphens. Change {names.Bucket}.";
        }

        if (ConnectionString is not null)
        {
            return null;
        }

        if (Account is null)
        {
            return $"The storage account is not known: set {names.Account}.";
        }

        // The name becomes a part of a host name.
        if (Account.Length is < 3 or > 24 || !Account.All(IsLowerOrDigit))
        {
            return $"{names.Account} must have 3 to 24 small letters and digits.";
        }

        if (Key is not null && !System.Buffers.Text.Base64.IsValid(Key))
        {
            return $"{names.Key} is not the key of an account, which is in Base64.";
        }

        // The default credential chain would send this machine's identity token to a server that may not be Azure.
        if (Url is not null && Key is null && SasToken is null)
        {
            return $"A server with a URL of its own needs credentials: {names.Credentials}.";
        }

        return null;
    }

    private static bool IsContainerName(string name) =>
        name.Length is >= 3 and <= 63 && name.All(letter => IsLowerOrDigit(letter) || letter == '-');

    private static bool IsLowerOrDigit(char letter) => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter);
}

/// <summary>
/// The names under which users set the <see cref="AzureSettings"/>, for error messages that say what to do.
/// </summary>
public sealed record AzureSettingNames(string Bucket, string Account, string Key, string SasToken)
{
    /// <summary>A phrase for error messages that tells the user how to supply credentials.</summary>
    public string Credentials => $"set {Key} or {SasToken}";
}
