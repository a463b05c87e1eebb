//! The integration `aws` against moto, which checks signatures and policies. It has the role and the policy of the guide.

use anyhow::{Context as _, Result, ensure};
use proto::v1::ListApprovalsRequest;
use serde_json::{Value, json};
use testbed::servers::{Recipe, Server};
use testbed::{OperatorClient, World};

use crate::harness::{Cordon, eventually, on_loopback};

const SETUP: &str = r#"
trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}, "Condition": {"StringEquals": {"sts:ExternalId": "test"}}}
role = iam.create_role(RoleName="responder", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [trust]}))
# AWS asks for no right of these names, but moto does.
given["Statement"][0]["Action"] += ["sts:GetCallerIdentity", "sqs:DeleteMessageBatch"]
iam.put_role_policy(RoleName="responder", PolicyName="rights", PolicyDocument=json.dumps(given))
iam.create_user(UserName="deploy")
subnet = ec2.describe_subnets()["Subnets"][0]
groups = [ec2.create_security_group(VpcId=subnet["VpcId"], GroupName=name, Description=name)["GroupId"] for name in ("ssh", "web")]
image = ec2.describe_images()["Images"][0]["ImageId"]
instance = ec2.run_instances(ImageId=image, MinCount=1, MaxCount=1, SubnetId=subnet["SubnetId"])["Instances"][0]
# Groups that an instance was launched with stay on its interface for ever in moto.
ec2.modify_network_interface_attribute(NetworkInterfaceId=instance["NetworkInterfaces"][0]["NetworkInterfaceId"], Groups=groups)
result = {"role": role["Role"]["Arn"], "instance": instance["InstanceId"], "queue": sqs.create_queue(QueueName="findings")["QueueUrl"],
          "key": iam.create_access_key(UserName="deploy")["AccessKey"]["AccessKeyId"]}
"#;
/// The same finding arrives twice.
const FINDING: &str = r#"
resource = {"resourceType": "AccessKey", "instanceDetails": {"instanceId": given["instance"]},
            "accessKeyDetails": {"accessKeyId": given["key"], "userName": "deploy", "userType": "IAMUser"}}
finding = {"id": "f1", "type": "UnauthorizedAccess:IAMUser/MaliciousIPCaller", "severity": 8, "resource": resource}
result = [sqs.send_message(QueueUrl=given["queue"], MessageBody=json.dumps({"detail": finding}))["MessageId"] for _ in range(2)]
"#;
/// A responder adds a group beside that of the isolation.
const EXAMINE: &str = r#"
nic = ec2.describe_network_interfaces()["NetworkInterfaces"][0]
result = ec2.create_security_group(VpcId=nic["VpcId"], GroupName="forensics", Description="forensics")["GroupId"]
ec2.modify_network_interface_attribute(NetworkInterfaceId=nic["NetworkInterfaceId"], Groups=[nic["Groups"][0]["GroupId"], result])
"#;
const STATE: &str = r#"
queue = sqs.get_queue_attributes(QueueUrl=given["queue"], AttributeNames=["All"])["Attributes"]
result = {"key": iam.list_access_keys(UserName="deploy")["AccessKeyMetadata"][0]["Status"],
          "policies": iam.list_user_policies(UserName="deploy")["PolicyNames"],
          "groups": sorted(group["GroupName"] for group in ec2.describe_network_interfaces()["NetworkInterfaces"][0]["Groups"]),
          "queued": int(queue["ApproximateNumberOfMessages"]) + int(queue["ApproximateNumberOfMessagesNotVisible"])}
"#;

/// Runs Python that reads `given` and sets `result`.
async fn python(world: &World, moto: &Server, code: &str, given: &Value) -> Result<Value> {
    let clients = "iam, ec2, sqs = map(client, ['iam', 'ec2', 'sqs'])";
    let file = world.write(
        "code.py",
        &format!("import json\n{clients}\ngiven = {given}\n{code}\nprint(json.dumps(result))"),
    )?;
    Ok(serde_json::from_str(
        &moto
            .shell(&format!("$DIR/s3 \"$(cat {})\"", file.display()))
            .await?,
    )?)
}

/// Returns the run of the request.
async fn approve([first, second]: &[OperatorClient; 2], action: &str) -> Result<String> {
    let request = ListApprovalsRequest {
        limit: 10,
        ..Default::default()
    };
    let waiting = eventually(action, async || {
        let all = first
            .call("ListApprovals", async |mut api| {
                api.list_approvals(request.clone()).await
            })
            .await?
            .approvals;
        let found = all.iter().find(|one| one.action == action);
        found.cloned().with_context(|| format!("{all:?}"))
    })
    .await?;
    // The policy asks for two people before a trigger isolates a device that has no agent.
    if first.approve(&waiting, "test").await?.status == "waiting" {
        second.approve(&waiting, "test").await?;
    }
    Ok(waiting.run_id)
}

#[test]
fn finding_disables_a_key_and_isolates_an_instance_while_leaders_die_and_a_rollback_restores_both() {
    on_loopback(async |mut world| {
        let moto = Server::start(&mut world, Recipe::S3).await?;
        let policy = include_str!("../../../docs/guides/clouds.md")
            .split("```")
            .find_map(|block| block.strip_prefix("json"));
        let made = python(
            &world,
            &moto,
            SETUP,
            &serde_json::from_str(policy.context("no policy")?)?,
        )
        .await?;
        let keys = format!(
            "[connections.aws]\nkind = 'aws'\nurl = 'http://{}:9000'\nalerts = ['guardduty']\nsettings.queue_url = {}\n\
             aws = {{region = 'us-east-1', access_key_id = '{}', secret_access_key_file = '{}', role_arn = {}, external_id = 'test'}}",
            moto.address(),
            made["queue"],
            std::fs::read_to_string(moto.path("key-id"))?,
            world
                .write("secret", &std::fs::read_to_string(moto.path("secret"))?)?
                .display(),
            made["role"],
        );
        let cordon = Cordon::start_with(&mut world, 3, &keys).await?;
        cordon.operator.grant("ann", &["approver"]).await?;
        cordon.operator.grant("ben", &["approver"]).await?;
        let approvers = [cordon.cluster.person("ann")?, cordon.cluster.person("ben")?];
        let reaches = async |expected: &Value| {
            let check = async || {
                let state = python(&world, &moto, STATE, &made).await?;
                ensure!(state == *expected, "{state}");
                Ok(())
            };
            eventually("the state of the account", check).await
        };
        cordon.says("connection test aws", &["assumed-role/responder"])?;
        cordon.cli(&["playbook", "publish", "library:leaked-credential"])?;
        python(&world, &moto, FINDING, &made).await?;

        let run = approve(&approvers, "aws.disable_key").await?;
        cordon.replace_leader().await?;
        approve(&approvers, "host.isolate").await?;
        cordon.replace_leader().await?;
        assert_eq!(cordon.operator.ended(&run).await?.status, "succeeded");
        reaches(&json!({"key": "Inactive", "policies": ["CordonDenyOlderSessions"], "groups": ["cordon-isolation"], "queued": 0})).await?;
        assert_eq!(
            cordon
                .cli(&["event", "search", "detection_finding", "-o", "jsonl"])?
                .lines()
                .count(),
            1
        );

        cordon.cli(&["run", "rollback", &run, "--reason", "test", "--confirm"])?;
        approve(&approvers, "host.release").await?;
        approve(&approvers, "aws.enable_key").await?;
        let restored = json!({"key": "Active", "policies": [], "groups": ["ssh", "web"], "queued": 0});
        reaches(&restored).await?;

        let instance = made["instance"].as_str().context("no instance")?;
        cordon.says(
            &format!("isolate {instance} --confirm"),
            &["already tracks", "Done"],
        )?;
        cordon.says(
            &format!("do aws.snapshot_volumes --confirm -- instance={instance}"),
            &["snap-"],
        )?;
        python(&world, &moto, EXAMINE, &made).await?;
        cordon.says(&format!("lift isolation via aws {instance} --confirm"), &["Done"])?;
        reaches(&restored).await
    });
}
