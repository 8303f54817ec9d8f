using System.Text;
using System.Text.Json;
using Milena.Connect.Runtime;
using Milena.Model;

namespace Milena.Connect.Integration.Tests.Hub;

public sealed class PackageListMigrationTests
{
    /// <summary>A list as releases 0.3.0 and 0.4.0 write it behind its signature.</summary>
    private static readonly byte[] Released = Encoding.UTF8.GetBytes(
        """
        {"offset":7,"previous":3,"packages":[{"id":"Acme.Say","version":"1.0.0","description":"Says things.",
        "kinds":["transform"],"isOfMilena":false,"authors":"Acme","license":null,"projectUrl":null,
        "installedBy":"User:alice","installedAtMs":1790000000000,
        "upload":{"id":"4f1c","pieces":1,"from":0,"to":1,"sha256":"0123456789abcdef"}}]}
        """.ReplaceLineEndings(""));

    private static readonly LogHistory Copy = new(TopicId: Guid.NewGuid(), LogId: Guid.NewGuid(), TopicForks.None);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_list_without_ids_gets_the_id_for_which_it_is_signed(bool isFromOriginal)
    {
        var signedId = isFromOriginal ? Copy.LogId : Copy.TopicId;

        var json = PackageListMigration.AddIds(Released, Copy, id => id == signedId);

        var list = JsonSerializer.Deserialize<PackageList>(json, JsonSerializerOptions.Web)!;
        Assert.Equal((7L, signedId, signedId), (list.Offset, list.TopicId, list.LogId));
        Assert.Equal("Acme.Say.1.0.0-0123456789ab", Assert.Single(list.Packages).FolderName);
        Assert.Equal(signedId, PackageList.FindLogId(json));
        Assert.Same(json, PackageListMigration.AddIds(json, Copy, _ => true));
    }

    [Fact]
    public void A_list_with_another_signature_gets_no_id() =>
        Assert.Null(PackageList.FindLogId(PackageListMigration.AddIds(Released, Copy, _ => false)));
}
